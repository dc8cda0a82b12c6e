
# ---- stack ----
