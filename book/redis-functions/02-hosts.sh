# ---- Set up a host ----

# certificate NAME OPTION...: write NAME.key and NAME.crt in the current folder.
certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
    -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}"
}

# host_certificates ADDRESS...: sign a certificate for each host with ca.key, valid for a year.
host_certificates() {
  local host
  for host; do
    certificate "$host" -days 365 -CA ca.crt -CAkey ca.key \
      -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$host" || return
  done
}

add_node() {   # PORT [--sentinel], with more settings on standard input
  if [ -e "/etc/redis/$1.conf" ]; then echo "Node $1 already exists" >&2; return 1; fi
  install -d -m 750 -o redis -g redis "/var/lib/redis/$1"
  install -m 600 -o redis -g redis /dev/stdin "/etc/redis/$1.conf" <<EOF
bind $ME
port 0
tls-port $1
tls-cert-file /etc/redis/host.crt
tls-key-file /etc/redis/host.key
tls-ca-cert-file /etc/redis/ca.crt
tls-auth-clients no
tls-replication yes
dir /var/lib/redis/$1
logfile /var/log/redis/$1.log
$(cat)
EOF
  cat > "/etc/systemd/system/redis-$1.service" <<EOF
[Unit]
Wants=network-online.target
After=network-online.target nftables.service
[Service]
User=redis
ExecStartPre=+$(command -v nft) -f /etc/redis-firewall.nft
$([ "${2-}" ] || echo "ExecStartPre=/bin/bash /etc/redis-functions.sh --before-start /etc/redis/$1.conf")
ExecStart=$(command -v "$SERVER") /etc/redis/$1.conf ${2-}
UMask=077
LimitNOFILE=65535
TimeoutStopSec=300
Restart=on-failure
RestartSec=90
[Install]
WantedBy=multi-user.target
EOF
  systemctl enable --now "redis-$1"
}

add_server() {
  add_node "$1" <<EOF
user default on >$ADMIN_PASSWORD ~* &* +@all
user app on >$APP_PASSWORD ~* resetchannels +@all -@dangerous +info +role
user exporter on >$EXPORTER_PASSWORD -@all +info +cluster|info
masterauth $ADMIN_PASSWORD
replica-announce-ip $ME
appendonly yes
aof-timestamp-enabled yes
maxmemory 2gb
maxmemory-policy noeviction
repl-backlog-size 256mb
client-output-buffer-limit replica 512mb 0 0
$(cat)
EOF
}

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

# has_usable_ca: the current folder has a CA that outlives the certificates that it signs now.
has_usable_ca() {
  [ -r ca.key ] || refuse 'this folder has no ca.key. If it is lost, see "Replace the CA".' || return
  openssl x509 -in ca.crt -checkend $((365 * 86400)) > /dev/null ||
    refuse 'the CA expires within a year. See "Replace the CA".'
}

# check_certificate ADDRESS: the current folder has a valid certificate for this host, and its key.
check_certificate() {
  openssl verify -CAfile ca.crt -verify_ip "${1:?}" "$1.crt" ||
    refuse "$1.crt is missing, expired, for another host, or not signed by ca.crt." || return
  [ "$(openssl x509 -in "$1.crt" -noout -pubkey)" = "$(openssl pkey -in "$1.key" -pubout)" ] ||
    refuse "$1.key is not the key of $1.crt."
}

# reload_certificate: have this host's servers load the installed files.
reload_certificate() {
  local node
  for node in $(local_nodes); do
    if grep -q '^sentinel ' "/etc/redis/${node##*:}.conf"; then
      echo "$node is a Sentinel, and needs a restart"
    elif ! served_certificate "$node" -noout; then
      echo "$node doesn't answer. It loads the certificate when it starts."
    else
      # Its old certificate may have expired. Skipping the check is safe at our own address.
      cli "$node" --insecure -e CONFIG SET tls-cert-file /etc/redis/host.crt > /dev/null &&
        serves_installed_certificate "$node" ||
        refuse "$node has not loaded the certificate. See its log." || return
      echo "$node $(served_certificate "$node" -noout -enddate)"
    fi
  done
}
