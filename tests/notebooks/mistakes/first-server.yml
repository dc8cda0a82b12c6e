1:
  - code: check_pipeline(b"INCR n\r\n" * 3)
    says: starts with *
  - code: check_pipeline((b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n" * 3)[:-2])
    says: 2 of 3 replies
  - code: |
      check_pipeline(b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n" + b"INCR n\r\n" * 2)
    says: aren't exactly three
  - code: |
      check_pipeline(b"*6\r\n" + b"$4\r\nINCR\r\n$1\r\nn\r\n" * 3)
    says: wrong number of arguments
    exhaustive: true
  - code: |
      check_pipeline(b"*1\r\n$5\r\nMULTI\r\n" + b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n" * 3 + b"*1\r\n$4\r\nEXEC\r\n")
    says: should count up to 3
    exhaustive: true
  - code: |
      check_pipeline(b"*2\r\n$4\r\nincr\r\n$1\r\nn\r\n" * 3)
    right: true
    exhaustive: true
  - code: |
      check_pipeline(b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n" * 3 + b"*2\r\n")
    says: aren't exactly three
2:
  - code: check_allowed(["AUTH", "PING"])
    says: answered PING with NOAUTH
  - code: check_allowed(["AUTH"])
    says: missing 2
  - code: |
      check_allowed(["AUTH", "QUIT"])
    says: missing 1
    exhaustive: true
  - code: |
      check_allowed(["AUTH", "QUIT", "RESET", "INFO"])
    says: INFO with NOAUTH
    exhaustive: true
  - code: |
      check_allowed([])
    says: missing 3
    exhaustive: true
  - code: |
      check_allowed(["reset", "quit", "auth"])
    right: true
    exhaustive: true
