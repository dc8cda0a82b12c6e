
# ---- sentinel ----
