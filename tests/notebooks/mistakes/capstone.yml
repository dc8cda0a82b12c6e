1:
  - code: check_failover(True, 5)
    says: can't be read after the failover
  - code: check_failover(False, 1)
    says: gave up
  - code: check_failover(True, 0)
    says: gave up
    exhaustive: true
  - code: check_failover(False, 2)
    says: gave up
    exhaustive: true
  - code: check_failover(True, 10)
    says: can't be read after the failover
    exhaustive: true
  - code: check_failover(False, 10)
    right: true
    exhaustive: true
2:
  - code: |
      check_script(lambda servers, shard, address: [
          f"{address}:1" if line.endswith(shard) else line for line in servers])
    says: go to the wrong shard
  - code: 'check_script(lambda servers, shard, address: [*servers, f"{address}:1 new"])'
    says: your pool has
  - code: |
      check_script(lambda servers, shard, address: [
          f"{address}:{line.split(':')[2]}" if shard in line else line for line in servers])
    says: your pool has
  - code: |
      def reconfigure(servers, shard, address):
          index = int(shard.split("-")[1]) - 1
          servers[index] = f"{address}:{servers[index].split(':')[2]}"
          return servers
      check_script(reconfigure)
    says: your pool has
  - code: |
      check_script(lambda servers, shard, address: [
          f"{address}:1 {shard}" if line.split()[1] == shard else line for line in servers])
    says: go to the wrong shard
  - code: |
      import re
      check_script(lambda servers, shard, address: sorted(
          re.sub(rf"^\S+(:\d+ {shard})$", rf"{address}\1", line) for line in servers))
    right: true
    exhaustive: true
  - code: |
      def reconfigure(servers, shard, address):
          return [f"{address}:{line.split()[0][-1]} {shard}" if line.split()[1] == shard else line
                  for line in servers]
      check_script(reconfigure)
    says: keys go to the wrong shard
  - code: |
      import re

      LINE = re.compile(r"(?P<address>\S+):(?P<weight>\d+)(?:\s+(?P<name>\S+))?")
      def reconfigure(servers, shard, address):
          def updated(line):
              parts = LINE.fullmatch(line.strip())
              name = parts["name"] or parts["address"]
              if name != shard:
                  return line
              return f"{address}:{parts['weight']} {name}"

          return list(map(updated, servers))
      check_script(reconfigure)
    right: true
    exhaustive: true
  - code: |
      def reconfigure(servers, shard, address):
          lines = []
          for line in servers:
              if shard in line:
                  line = address + ":" + line.rsplit(":", 1)[1]
              lines.append(line)
          return lines
      check_script(reconfigure)
    says: After shard-1 fails over
    exhaustive: true
3:
  - code: check_rescue("redis-4", "REPLICAOF NO ONE")
    says: who reconfigures the proxy
  - code: check_rescue("sentinel-3", "SENTINEL FAILOVER mymaster")
    says: No such master
  - code: check_rescue("sentinel-3", "SENTINEL SET shard-1 quorum 1")
    says: still gets
    exhaustive: true
  - code: check_rescue("sentinel-3", "SENTINEL RESET shard-1")
    says: still gets
    exhaustive: true
  - code: check_rescue("redis-4", "FAILOVER")
    says: The reply was
    exhaustive: true
  - code: check_rescue("sentinel-3", 'sentinel failover "shard-1"', "redis-4")
    right: true
    exhaustive: true
  - code: check_rescue("sentinel-3", "SENTINEL FAILOVER shard-1")
    says: who reconfigures the proxy
  - code: check_rescue("redis-4", "REPLICAOF NO ONE", "redis-4")
    says: the write was lost
  - code: check_rescue("redis-4", "CONFIG SET replica-read-only no", "redis-4")
    says: the write was lost
    exhaustive: true
  - code: check_rescue("sentinel-3", "SENTINEL SET shard-1 quorum 1", "redis-4")
    says: READONLY
    exhaustive: true
  - code: check_rescue("sentinel-3", "SENTINEL FAILOVER shard-1", "redis-1")
    says: still gets
    exhaustive: true
