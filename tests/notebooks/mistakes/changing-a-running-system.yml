1:
  - code: |
      check_ready(lambda info: not info["loading"])
    says: an empty replica
  - code: |
      check_ready(lambda info: not info["loading"] and not info.get("master_sync_in_progress"))
    says: an empty replica
  - code: |
      check_ready(lambda info: info.get("master_link_status") == "up")
    says: rejected a master
  - code: |
      check_ready(lambda info: info.get("master_link_status", "up") == "up")
    says: still loading
  - code: |
      check_ready(lambda info: info["loading"] == "0")
    says: rejected a replica
    exhaustive: true
  - code: |
      check_ready(lambda info: info["loading"] == 0 and info.get("master_link_status") != "down")
    right: true
  - code: |
      def is_ready(info):
          match info:
              case {"loading": 1}:
                  return False
              case {"role": "master"} | {"master_link_status": "up"}:
                  return True
              case _:
                  return False
      check_ready(is_ready)
    right: true
    exhaustive: true
  - code: |
      def is_ready(info):
          if info.get("loading") == "1":
              return False
          return info["role"] == "master" or info.get("master_link_status") == "up"
      check_ready(is_ready)
    says: master that is still loading
    exhaustive: true
2:
  - code: |
      def first_range(line):
          return "CLUSTER ADDSLOTSRANGE " + line.split()[8].replace("-", " ")
      check_slots(first_range)
    says: but the node got 0-99
  - code: |
      def without_single_slots(line):
          return "CLUSTER ADDSLOTSRANGE " + " ".join(line.split()[8:]).replace("-", " ")
      check_slots(without_single_slots)
    says: the node said
  - code: |
      def skip_moving_slots(line):
          ranges = [word.split("-") for word in line.split()[8:] if "[" not in word]
          return "CLUSTER ADDSLOTSRANGE " + " ".join(f"{r[0]} {r[-1]}" for r in ranges)
      check_slots(skip_moving_slots)
    says: was moving
  - code: |
      def only_outgoing(line):
          ranges = [word.split("-") for word in line.split()[8:]]
          if "->-" not in line:
              return "CLUSTER ADDSLOTSRANGE " + " ".join(f"{r[0]} {r[-1]}" for r in ranges)
      check_slots(only_outgoing)
    says: (-<-)
    exhaustive: true
  - code: |
      def with_partition(line):
          if "[" in line:
              return None
          command = "cluster addslotsrange"
          for word in reversed(line.split()[8:]):
              first, _, last = word.partition("-")
              command += f" {first} {last or first}"
          return command
      check_slots(with_partition)
    right: true
  - code: |
      from re import fullmatch
      def slots_command(line):
          found = [fullmatch(r"(\d+)(?:-(\d+))?", word) for word in line.split()[8:]]
          if not found or not all(found):
              return None
          pairs = (f"{slots[1]} {slots[2] or slots[1]}" for slots in found)
          return "CLUSTER ADDSLOTSRANGE " + " ".join(pairs)
      check_slots(slots_command)
    right: true
    exhaustive: true
  - code: |
      def slots_command(line):
          words = line.split()[8:]
          if any("->-" in word for word in words):
              return None
          numbers = []
          for word in words:
              if not word.startswith("["):
                  parts = word.split("-")
                  numbers += [parts[0], parts[-1]]
          return "CLUSTER ADDSLOTSRANGE " + " ".join(numbers)
      check_slots(slots_command)
    says: was moving (-<-)
    exhaustive: true
3:
  - code: |
      check_nat({"cluster-announce-ip": "203.0.113.7", "cluster-announce-port": 30001})
    says: can't reach its bus
  - code: |
      check_nat({"cluster-announce-ip": "203.0.113.7"})
    says: the wrong port
  - code: |
      check_nat({"replica-announce-ip": "203.0.113.7", "replica-announce-port": 30001})
    says: doesn't announce the host's IP
  - code: |
      check_nat({"cluster-announce-ip": "203.0.113.7", "port": 30001, "cluster-port": 30002})
    says: Leave the node listening
  - code: |
      check_nat({"cluster-announce-bus-port": "30002", "cluster-announce-port": "30001",
                 "cluster-announce-ip": "203.0.113.7", "cluster-announce-hostname": "redis-1.example"})
    right: true
