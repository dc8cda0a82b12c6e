
# ---- troubleshooting ----
