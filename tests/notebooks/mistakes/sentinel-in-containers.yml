1:
  - code: |
      check_majority(lambda alive, dead, quorum: alive >= quorum)
    says: more than half of all known Sentinels
  - code: |
      check_majority(lambda alive, dead, quorum: alive > dead)
    says: as many votes as the quorum
  - code: |
      check_majority(lambda alive, dead, quorum: alive >= quorum and alive >= dead)
    says: more than half of all known Sentinels
  - code: |
      check_majority(lambda alive, dead, quorum: alive > quorum and alive > dead)
    says: but you said no
  - code: |
      check_majority(lambda alive, dead, quorum: alive >= quorum and alive > dead)
    right: true
  - code: |
      def can_elect(alive, dead, quorum):
          if alive < quorum:
              return False
          return alive > dead
      check_majority(can_elect)
    right: true
    exhaustive: true
  - code: |
      def can_elect(alive, dead, quorum):
          return alive >= max(quorum, (alive + dead) / 2)
      check_majority(can_elect)
    says: more than half
    exhaustive: true
2:
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 198.51.100.1 6379 2")
    says: Clients are sent to 198.51.100.1:6379
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 203.0.113.7 7001 2")
    says: looks for yours at 198.51.100.3:26379
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 203.0.113.7 7001 2\nsentinel announce-ip 203.0.113.7")
    says: looks for yours at 203.0.113.7:26379
  - code: |
      check_sentinel_conf("port 7101\nsentinel monitor mymaster 203.0.113.7 7001 2")
    says: has to keep listening there
  - code: |
      check_sentinel_conf("sentinel announce-ip 203.0.113.7\nsentinel announce-port 7101")
    says: has to monitor mymaster
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 203.0.113.7 7001 3")
    says: quorum of 2
  - code: |
      check_sentinel_conf("""
          # inside the container
          port 26379
          sentinel announce-port 7101
          sentinel announce-ip 203.0.113.7
          sentinel monitor mymaster 203.0.113.7 7001 2
          sentinel down-after-milliseconds mymaster 5000
      """)
    right: true
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 203.0.113.7 7001 2\nsentinel announce-ip 203.0.113.7\nsentinel announce-port 7101 # published")
    says: refuses a comment after a directive
    misjudged: true
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 203.0.113.7 7001 2\nsentinel announce-ip 203.0.113.7:7101")
    says: Is it a plain address
  - code: |
      check_sentinel_conf("""
          bind 0.0.0.0
          dir /data/sentinel
          logfile /var/log/redis/sentinel.log
          protected-mode no
          PORT "26379"
          SENTINEL MONITOR "mymaster" '203.0.113.7' 7001 2
          sentinel announce-ip "203.0.113.7"
          sentinel announce-port 7101
      """)
    right: true
    misjudged: true
  - code: |
      check_sentinel_conf("bind * -::*\nsentinel monitor mymaster 203.0.113.7 7001 2\nsentinel announce-ip 203.0.113.7\nsentinel announce-port 7101")
    right: true
  - code: |
      check_sentinel_conf("bind 198.51.100.3\nsentinel monitor mymaster 203.0.113.7 7001 2\nsentinel announce-ip 203.0.113.7\nsentinel announce-port 7101")
    right: true
    exhaustive: true
  - code: |
      check_sentinel_conf("bind 10.0.0.3\nsentinel monitor mymaster 203.0.113.7 7001 2\nsentinel announce-ip 203.0.113.7\nsentinel announce-port 7101")
    right: true
  - code: |
      check_sentinel_conf("bind 127.0.0.1\nsentinel monitor mymaster 203.0.113.7 7001 2")
    says: the container's own address
  - code: |
      check_sentinel_conf("bind 0.0.0.0 203.0.113.7\nsentinel monitor mymaster 203.0.113.7 7001 2")
    says: the container's own address
  - code: |
      check_sentinel_conf("protected-mode yes\nsentinel monitor mymaster 203.0.113.7 7001 2")
    says: refuses other hosts
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 203.0.113.7 7001 2\nannounce-ip 203.0.113.7")
    says: "refuses to start: 'announce-ip 203.0.113.7' Bad directive"
  - code: |
      check_sentinel_conf("sentinel monitor mymaster 203.0.113.7:7001 2")
    says: Unrecognized sentinel configuration statement
3:
  - code: |
      def empty_is_harmless(pod):
          if pod.master != pod.name:
              return pod.master if pod.master_up or not pod.has_data else None
          return pod.name if pod.has_data and not pod.others_up else None
      check_start_script(empty_is_harmless)
    says: an empty replica returned long before the others
    misjudged: true
  - code: |
      def replicas_follow_the_first_pod(pod):
          if pod.master == pod.name:
              return pod.name if pod.has_data and not pod.others_up else None
          if pod.master_up:
              return pod.master if pod.name == "redis-1" else "redis-1"
      check_start_script(replicas_follow_the_first_pod)
    says: started as a replica of redis-1, but the Sentinels named
    misjudged: true
  - code: |
      check_start_script(lambda pod: pod.master)
    says: without its volume. Then 100 orders were lost
  - code: |
      check_start_script(lambda pod: pod.master if pod.master_up or pod.has_data else None)
    says: while its replicas ran. Then 40 orders were lost
  - code: |
      check_start_script(lambda pod: pod.master if pod.master_up else None)
    says: with their data. Your script never started
    exhaustive: true
  - code: |
      def ignores_its_volume(pod):
          if pod.master_up or (pod.master == pod.name and not pod.others_up):
              return pod.master
      check_start_script(ignores_its_volume)
    says: returned first, without its volume. Then 100 orders were lost
    exhaustive: true
  - code: |
      def follows_a_dead_master(pod):
          if pod.master != pod.name or (pod.has_data and not pod.others_up):
              return pod.master
      check_start_script(follows_a_dead_master)
    says: long before the others
  - code: |
      def first_one_wins(pod):
          if pod.master_up:
              return pod.master
          return pod.name if pod.has_data and not pod.others_up else None
      check_start_script(first_one_wins)
    says: All servers stopped
    exhaustive: true
  - code: |
      def one_condition(pod):
          resumes = pod.master == pod.name and pod.has_data and not pod.others_up
          return pod.master if pod.master_up or resumes else None
      check_start_script(one_condition)
    right: true
    exhaustive: true
  - code: |
      def start_script(pod):
          was_master = pod.master == pod.name
          match (was_master, bool(pod.master_up), bool(pod.others_up)):
              case (False, True, _):
                  return pod.master
              case (True, _, False) if pod.has_data:
                  return pod.name
              case _:
                  return None
      check_start_script(start_script)
    right: true
    exhaustive: true
  - code: |
      def start_script(pod):
          if pod.master == pod.name:
              return pod.name if pod.has_data else None
          return pod.master if pod.master_up else None
      check_start_script(start_script)
    says: older snapshot
    exhaustive: true
