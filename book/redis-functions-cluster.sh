
# ---- cluster ----
