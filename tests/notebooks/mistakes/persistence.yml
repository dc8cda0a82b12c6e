1:
  - code: |
      check_repair(lambda torn: torn + b"\r\n")
    says: refuses to start
  - code: |
      check_repair(lambda torn: torn[:torn.index(b"*")])
    says: has the keys []
  - code: |
      check_repair(lambda torn: torn[:torn.rindex(b"\r\n") + 2])
    says: refuses to start
    exhaustive: true
  - code: |
      check_repair(lambda torn: torn[:torn.rindex(b"$")])
    says: refuses to start
    exhaustive: true
  - code: |
      check_repair(lambda torn: torn if torn.endswith(b"\r\n") else torn[:torn.rindex(b"*")])
    says: refuses to start
    exhaustive: true
  - code: |
      check_repair(lambda torn: b"*".join(torn.split(b"*")[:-1]))
    right: true
    exhaustive: true
  - code: |
      check_repair(lambda torn: torn[:torn.rindex(b"*3")])
    says: has the keys []
  - code: |
      from io import BytesIO
      def skip_entry(file):
          """Read one command or annotation, and say whether it was complete."""
          header = file.readline()
          if not header.endswith(b"\r\n"):
              return False
          if header.startswith(b"#"):
              return True
          for _ in range(int(header[1:])):
              line = file.readline()
              if not line.endswith(b"\r\n"):
                  return False
              size = int(line[1:]) + 2
              if len(file.read(size)) < size:
                  return False
          return True
      def repair(torn):
          file = BytesIO(torn)
          good = 0
          while skip_entry(file):
              good = file.tell()
          return torn[:good]
      check_repair(repair)
    right: true
    exhaustive: true
  - code: |
      def repair(torn):
          if torn.endswith(b"\r\n"):  # the last command is complete
              return torn
          return torn[:torn.rfind(b"*")]
      check_repair(repair)
    says: still ends in an incomplete command
    exhaustive: true
2:
  - code: check_restore("yes", [])
    says: Which file did it load
  - code: check_restore("no", ["SAVE"])
    says: never made it into an AOF
  - code: |
      check_restore("yes", ["BGREWRITEAOF"])
    says: Which file did it load
    exhaustive: true
  - code: |
      check_restore("no", ["CONFIG SET appendfsync always"])
    says: never made it into an AOF
    exhaustive: true
  - code: |
      check_restore("no", ["CONFIG SET appendonly yes", "SHUTDOWN NOSAVE"])
    says: Leave the server running
    exhaustive: true
  - code: |
      check_restore("no", ["config set appendonly yes", "CONFIG SET appendfsync always"])
    right: true
    exhaustive: true
  - code: |
      check_restore("no", ["BGREWRITEAOF"])
    says: the later write didn't
3:
  - code: check_refused(["SET"])
    says: missing 1
  - code: check_refused(["GET", "SET", "DEL"])
    says: GET still works
  - code: |
      check_refused(["SET", "DEL", "TTL"])
    says: TTL still works
    exhaustive: true
  - code: |
      check_refused([])
    says: missing 2
    exhaustive: true
  - code: |
      check_refused(["DEL"])
    says: missing 1
    exhaustive: true
  - code: |
      check_refused(["del", "set"])
    right: true
    exhaustive: true
