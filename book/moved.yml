# Pages that have moved. Each line has the old name and the new one, as _toc.yml writes them; the new
# one may end with an anchor. The website keeps a page at the old address that leads to the new one:
#
#     book/old-name: book/new-name#a-section
#
# A link to a section keeps its anchor, unless that section has a line of its own:
#
#     book/old-name#renamed: book/another-page#its-new-anchor
book/upgrading: CHANGELOG
book/your-own-code: book/use-the-package

book/runbooks: book/what-can-go-wrong
book/runbooks#check-the-stack: book/routine-tasks#check-the-deployment
book/runbooks#slow-or-stuck: book/runbooks-troubleshooting
book/runbooks#planned-switchover: book/routine-tasks#planned-switchover
book/runbooks#add-move-or-remove-shards: book/what-can-go-wrong#add-a-node
book/runbooks#back-up-and-restore: book/what-can-go-wrong#restore-a-backup
book/runbooks#install-the-functions: book/routine-tasks#install-the-functions

book/runbooks-replication: book/what-can-go-wrong
book/runbooks-replication#before-you-start: book/routine-tasks#check-the-deployment
book/runbooks-replication#restart-a-replica: book/what-can-go-wrong#restart-a-server
book/runbooks-replication#restart-a-master: book/what-can-go-wrong#restart-a-server
book/runbooks-replication#planned-switchover: notebooks/03-sentinel/manual-failover#a-failover-that-was-planned
book/runbooks-replication#back-up-and-restore: book/routine-tasks#back-up

book/runbooks-sentinel: book/what-can-go-wrong
book/runbooks-sentinel#check-the-deployment: book/routine-tasks#check-the-deployment
book/runbooks-sentinel#planned-switchover: book/routine-tasks#with-sentinel
book/runbooks-sentinel#back-up-and-restore: book/routine-tasks#back-up
book/runbooks-sentinel#rehearse-a-failover: book/your-own-servers#drills

book/runbooks-cluster: book/what-can-go-wrong
book/runbooks-cluster#check-the-deployment: book/routine-tasks#check-the-deployment
book/runbooks-cluster#planned-switchover: book/routine-tasks#with-cluster
book/runbooks-cluster#move-one-slot: notebooks/04-cluster/slots-and-redirection#ask-the-slot-is-migrating
book/runbooks-cluster#atomic-migrations: notebooks/04-cluster/maintenance#atomic-slot-migration
book/runbooks-cluster#replace-a-master: book/what-can-go-wrong#replace-a-host
book/runbooks-cluster#rolling-upgrade: book/what-can-go-wrong#upgrade
book/runbooks-cluster#back-up-and-restore: book/routine-tasks#back-up

book/runbooks-stack: book/what-can-go-wrong#shards-behind-a-proxy
book/runbooks-stack#check-the-stack: book/deploy-the-stack#check-it
book/runbooks-stack#planned-switchover: book/what-can-go-wrong#shards-behind-a-proxy
book/runbooks-stack#back-up-and-restore: book/routine-tasks#back-up
book/runbooks-stack#any-twemproxy-pool: book/what-can-go-wrong#shards-behind-a-proxy
book/runbooks-stack#name-the-shards: book/what-can-go-wrong#shards-behind-a-proxy
book/runbooks-stack#restart-a-shard-that-has-no-replica: book/what-can-go-wrong#shards-behind-a-proxy
book/runbooks-stack#add-a-shard-to-a-data-store: book/what-can-go-wrong#shards-behind-a-proxy
book/runbooks-stack#let-a-cache-server-rejoin: book/what-can-go-wrong#shards-behind-a-proxy
