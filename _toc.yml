# The order of the book. A lesson is listed when its notebook exists.
format: jb-book
root: book/welcome
parts:
  - caption: 1 · Measure
    chapters:
      - file: notebooks/01-measure/meet-redis
      - file: notebooks/01-measure/first-server
      - file: notebooks/01-measure/benchmark
      - file: notebooks/01-measure/inside-a-key
      - file: book/review-measure
  - caption: 2 · Replicate
    chapters:
      - file: notebooks/02-replication/read-write-split
      - file: notebooks/02-replication/how-replicas-sync
      - file: notebooks/02-replication/persistence
      - file: book/review-replicate
  - caption: 3 · Sentinel
    chapters:
      - file: notebooks/03-sentinel/manual-failover
      - file: notebooks/03-sentinel/automatic-failover
      - file: notebooks/03-sentinel/how-sentinels-agree
      - file: notebooks/03-sentinel/clients-and-passwords
      - file: notebooks/03-sentinel/passwords
      - file: book/review-sentinel
  - caption: 4 · Cluster
    chapters:
      - file: notebooks/04-cluster/build-a-cluster
      - file: notebooks/04-cluster/slots-and-redirection
      - file: notebooks/04-cluster/failure-and-consistency
      - file: notebooks/04-cluster/maintenance
      - file: notebooks/04-cluster/clients
      - file: book/review-cluster
  - caption: 5 · Shard
    chapters:
      - file: notebooks/05-sharding/limits-of-gossip
      - file: notebooks/05-sharding/consistent-hashing
      - file: notebooks/05-sharding/ring-proxy
      - file: notebooks/05-sharding/failing-shards
      - file: book/review-shard
  - caption: 6 · Choose
    chapters:
      - file: notebooks/06-choosing/which-mode
      - file: notebooks/06-choosing/capstone
      - file: book/review-choose
  - caption: 7 · Cache
    chapters:
      - file: notebooks/07-caching/cache-aside
      - file: notebooks/07-caching/sold-twice
      - file: notebooks/07-caching/failed-delete
      - file: notebooks/07-caching/locks
      - file: notebooks/07-caching/stampede
      - file: notebooks/07-caching/eviction
      - file: notebooks/07-caching/hot-keys
      - file: notebooks/07-caching/test-your-code
      - file: notebooks/07-caching/on-call
      - file: notebooks/07-caching/two-level-caches
      - file: notebooks/07-caching/queues
      - file: notebooks/07-caching/invalidating-pages
      - file: notebooks/07-caching/deploying
      - file: book/review-cache
  - caption: 8 · On call
    chapters:
      - file: book/incidents
      - file: notebooks/08-on-call/what-to-watch
      - file: notebooks/08-on-call/changing-a-running-system
      - file: notebooks/08-on-call/sentinel-in-containers
      - file: book/review-on-call
  - caption: Run it yourself
    chapters:
      - file: book/playground
      - file: book/how-to-run
      - file: book/use-the-package
      - file: book/test-your-application
      - file: book/appendix-spring-boot
      - file: book/your-client
      - file: book/cache-code
      - file: book/deploy-the-stack
  - caption: In production
    chapters:
      - file: book/deploy-on-three-hosts
      - file: book/alerts
      - file: book/routine-tasks
      - file: book/what-can-go-wrong
      - file: book/runbooks-troubleshooting
      - file: book/runbooks-certificates
      - file: book/your-own-servers
  - caption: Practice and teach
    chapters:
      - file: book/exercise-sheets
      - file: book/solve-a-sheet
      - file: book/instructors
      - file: book/make-it-your-course
      - file: book/write-an-incident
      - file: book/run
  - caption: Reference
    chapters:
      - file: book/glossary
      - file: book/errors
      - file: book/appendix-benchmark-options
      - file: book/appendix-ketama
      - file: book/differences
      - file: book/appendix-since-7
      - file: book/appendix-errata
      - file: book/figures
      - file: book/api
      - file: book/api-labs
      - file: book/api-results
      - file: book/api-views
      - file: book/api-caching
      - file: book/api-testing
      - file: book/api-incidents
      - file: book/api-experiments
      - file: book/api-ring
      - file: book/api-benchmark
      - file: book/api-choosing
      - file: book/command-line
      - file: book/runbook-functions
      - file: CHANGELOG
      - file: book/about
      - file: book/credits
      - file: book/status
