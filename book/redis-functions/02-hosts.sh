# ---- Certificates ----

# local_nodes: the addresses of this host's servers and Sentinels.
local_nodes() {
  local file
  for file in /etc/redis/[0-9]*.conf; do [ ! -e "$file" ] || echo "${ME:?}:$(basename "$file" .conf)"; done
}

# served_certificate NODE [OPTION...]: print the certificate that a node presents, valid or not.
served_certificate() {
  timeout 5 openssl s_client -connect "${1:?}" < /dev/null 2> /dev/null | openssl x509 "${@:2}" 2> /dev/null
}
serves_installed_certificate() { [ "$(served_certificate "$1")" = "$(openssl x509 -in /etc/redis/host.crt)" ]; }
