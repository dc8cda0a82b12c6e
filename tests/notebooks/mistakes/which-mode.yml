1:
  - code: check_placement([["master-1", "replica-1"], ["master-2", "replica-2"], ["master-3", "replica-3"]])
    says: No copy of one master's slots
  - code: check_placement([["master-1", "master-2"], ["master-3", "replica-1"], ["replica-2", "replica-3"]])
    says: Too few masters
  - code: check_placement([["master-1", "replica-2"], ["master-2", "replica-1"], ["master-3", "replica-3"]])
    says: No copy of one master's slots
    exhaustive: true
  - code: check_placement([["master-1", "replica-2"], ["master-2", "replica-1"], ["master-3", "replica-1"]])
    says: exactly once
    exhaustive: true
  - code: check_placement([["master-1", "master-2", "master-3"], ["replica-1", "replica-2", "replica-3"]])
    says: three machines
    exhaustive: true
  - code: check_placement([("replica-3", "master-1"), ("replica-1", "master-2"), ("replica-2", "master-3")])
    right: true
    exhaustive: true
2:
  - code: check_nodes(2112)
    says: only the masters
  - code: check_nodes(1600)
    says: enough for the requests
  - code: check_nodes(4000)
    says: over 20 GB
    exhaustive: true
  - code: check_nodes(86)
    says: over 20 GB
    exhaustive: true
  - code: check_nodes(2 * (2112 + 800))
    says: Fewer nodes
    exhaustive: true
  - code: check_nodes(4224)
    right: true
    exhaustive: true
3:
  - code: |
      def fail_over(first, second, host, port):
          first.execute_command("REPLICAOF", "NO", "ONE")
      check_failover(fail_over)
    says: NOREPLICAS
  - code: |
      def fail_over(first, second, host, port):
          second.execute_command("REPLICAOF", host, port)
      check_failover(fail_over)
    says: still a replica
  - code: |
      def fail_over(first, second, host, port):
          first.replicaof("NO", "ONE")
          first.config_set("min-replicas-max-lag", 0)
      check_failover(fail_over)
    says: Leave both
  - code: |
      def fail_over(first, second, host, port):
          first.replicaof("NO", "ONE")
          second.replicaof("NO", "ONE")
      check_failover(fail_over)
    says: NOREPLICAS
    exhaustive: true
  - code: |
      def fail_over(first, second, host, port):
          second.replicaof("NO", "ONE")
          first.replicaof(host, port + 1)
      check_failover(fail_over)
    says: still a replica
    exhaustive: true
  - code: |
      def fail_over(first, second, host, port):
          second.replicaof(host, port)
          first.replicaof("NO", "ONE")
      check_failover(fail_over)
    right: true
    exhaustive: true
  - code: |
      from time import sleep
      def fail_over(first, second, host, port):
          first.replicaof("NO", "ONE")
          second.replicaof(host, port)
          for _ in range(20):
              if second.info("replication")["master_link_status"] == "up":
                  return
              sleep(0.5)
          raise TimeoutError
      check_failover(fail_over)
    right: true
    exhaustive: true
  - code: |
      from time import sleep
      def replication(client):
          return client.info("replication")
      def follow(client, host, port):
          client.replicaof(host, port)
          for _ in range(300):
              if replication(client)["master_link_status"] == "up":
                  return
              sleep(0.1)
          raise TimeoutError("the replica did not sync")
      def fail_over(first, second, host, port):
          ours, theirs = (replication(each)["slave_repl_offset"]
                          for each in (first, second))
          if theirs > ours:  # fetch the writes that only second has
              address = second.connection_pool.connection_kwargs
              second.replicaof("NO", "ONE")
              follow(first, address["host"], address["port"])
              while replication(first)["slave_repl_offset"] < theirs:
                  sleep(0.1)
          first.replicaof("NO", "ONE")
          follow(second, host, port)
      check_failover(fail_over)
    right: true
    exhaustive: true
  - code: |
      def fail_over(first, second, host, port):
          first.execute_command("REPLICAOF", "NO", "ONE")
          first.config_set("min-replicas-to-write", 0)  # until it has a replica
          second.execute_command("REPLICAOF", host, port)
          second.config_set("min-replicas-to-write", 1)
      check_failover(fail_over)
    says: Leave both
    exhaustive: true
