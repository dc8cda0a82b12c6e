# The same file on both proxies, .11 and .12. Clients connect to .100, which is
# at one of the two, so the proxy listens on all addresses of its host.
alpha:
  listen: 0.0.0.0:22121
  # Once there is data, don't change hash, hash_tag, distribution, or a shard's
  # name or weight: the proxy would look for existing keys on other shards.
  hash: md5
  hash_tag: "{}"
  distribution: ketama
  redis: true
  # The syntax is invalid until a password has replaced the placeholder and its brackets.
  redis_auth: [CHANGE ME: clients]
  timeout: 400
  auto_eject_hosts: false
  servers:
    - 192.168.200.21:6379:1 shard-1
    - 192.168.200.22:6379:1 shard-2
    - 192.168.200.23:6379:1 shard-3
