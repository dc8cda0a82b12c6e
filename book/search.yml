# What the search knows about English beyond the pages' text. Nothing here names a page or a question.

# Words that say nothing about the subject. In capitals, such as GET, they still count.
stop_words: >-
  a about after again all also am an and any are as at be because been before being between but by can cannot could
  did do does doing dont doesnt for from get gets getting got had happen happens has have how i if in into is isnt it
  its just me mean means my need no not of on or our please should so some than that the their them then there these
  they this to too use using versus vs want was we were what whats when where which while who why will with would you
  your

# Names for the same thing.
synonyms:
  - [replica, slave, follower, secondary]
  - [master, primary]
  - [sheet, homework, assignment, worksheet]
  - [submit, hand in, turn in, upload]
  - [instructor, teacher, professor, lecturer]
  - [class, course]
  - [lose, lost, loss]
  - [big, large]
  - [delete, remove]
  - [node, server, instance]
  - [memory, ram]
  - [out of memory, oom, memory is full]
  - [ttl, time to live]
  - [expire, expiry]
  - [sync, synchronization, resync]
  - [stampede, thundering herd, dogpile]
  - [local cache, near cache, in-process cache]
  - [job queue, message queue, task queue]
  - [benchmark, load test, stress test]
  - [password, credentials]
  - [rollback, roll back]
  - [tls, ssl, encryption]
  - [monitoring, observability]
  - [kubernetes, k8s]
  - [macos, mac]
  - [config, configuration]
  - [database, db]
  - [node.js, nodejs, ioredis]
  - [node.js, nodejs, node-redis]
  - [go-redis, golang]
  - [spring boot, springboot]
  - [postgresql, postgres]
  - [javascript, js]
