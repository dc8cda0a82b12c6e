1:
  - code: check_finder("+sentinel")
    says: can also run SENTINEL FAILOVER
  - code: check_finder("+sentinel|get-master-addr-by-name")
    says: got NOPERM
  - code: check_finder("+@all -sentinel +sentinel|masters")
    says: can also run ACL SETUSER
  - code: check_finder("+@all -@dangerous")
    says: got NOPERM
    exhaustive: true
  - code: check_finder("+sentinel|masters allchannels +@pubsub")
    says: can also run PUBLISH
  - code: check_finder("+sentinel -sentinel|failover -sentinel|set -sentinel|remove -sentinel|monitor -sentinel|reset -sentinel|config")
    says: can also run SENTINEL SIMULATE-FAILURE
  - code: check_finder("+sentinel|masters +sentinel|sentinels +ping +client|setname allchannels +subscribe")
    right: true
    exhaustive: true
