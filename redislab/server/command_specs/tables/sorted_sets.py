"""Specs of the Redis 7.0 sorted set commands.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "sorted-set",
        """
bzmpop -5 write blocking movablekeys @sortedset 2#:RW,access,delete
  Pop members from the first non-empty sorted set, blocking while all are empty.
  since 7.0.0, O(K) + O(M*log(N)), K = keys, N = members, M = members popped
  args timeout:double numkeys:int key#0... where<MIN | MAX> [COUNT=count:int]

bzpopmax -3 write noscript blocking fast @sortedset 1..-2:RW,access,delete
  Pop the highest-scoring member, blocking until there is one.
  since 5.0.0, O(log(N)), N = members in the sorted set
  args key#0... timeout:double
  6.0.0 A timeout may have a fraction.

bzpopmin -3 write noscript blocking fast @sortedset 1..-2:RW,access,delete
  Pop the lowest-scoring member, blocking until there is one.
  since 5.0.0, O(log(N)), N = members in the sorted set
  args key#0... timeout:double
  6.0.0 A timeout may have a fraction.

zadd -4 write denyoom fast @sortedset 1:RW,update
  Add members with scores, or change their scores.
  since 1.2.0, O(log(N)) per member, N = members in the sorted set
  args key#0 [condition@3.0.2<NX | XX>] [comparison@6.2.0<GT | LT>] [CH/change@3.0.2]
    [INCR/increment@3.0.2] score_member{score:double member}...
  2.4.0 Several members.
  3.0.2 `XX`, `NX`, `CH` and `INCR`.
  6.2.0 `GT` and `LT`.

zcard 2 readonly fast @sortedset 1:RO
  Count the members of a sorted set.
  since 1.2.0, O(1)
  args key#0

zcount 4 readonly fast @sortedset 1:RO,access
  Count the members in a range of scores.
  since 2.0.0, O(log(N)), N = members in the sorted set
  args key#0 min:double max:double

zdiff -3 readonly movablekeys @sortedset 1#:RO,access
  Return the members of the first sorted set that are in none of the others.
  since 6.2.0, O(L + (N-K)log(N)) worst case, L = total elements in all sets, N = size of the
    first set, K = size of the result
  args numkeys:int key#0... [WITHSCORES]

zdiffstore -4 write denyoom movablekeys @sortedset 1:OW,update 2#:RO,access
  Store the members of the first sorted set that are in none of the others.
  since 6.2.0, O(L + (N-K)log(N)) worst case, L = total elements in all sets, N = size of the
    first set, K = size of the result
  args destination#0 numkeys:int key#1...

zincrby 4 write denyoom fast @sortedset 1:RW,access,update
  Increment a member's score.
  since 1.2.0, O(log(N)), N = members in the sorted set
  args key#0 increment:int member

zinter -3 readonly movablekeys @sortedset 1#:RO,access
  Compute the intersection of sorted sets.
  since 6.2.0, O(N*K)+O(M*log(M)) worst case, N = size of the smallest sorted set, K = sorted
    sets, M = members in the result
  args numkeys:int key#0... [WEIGHTS=weight:int]... [AGGREGATE=aggregate<SUM | MIN | MAX>]
    [WITHSCORES]

zintercard -3 readonly movablekeys @sortedset 1#:RO,access
  Count the members in the intersection of sorted sets, up to an optional limit.
  since 7.0.0, O(N*K) worst case, N = size of the smallest sorted set, K = sorted sets
  args numkeys:int key#0... [LIMIT=limit:int]

zinterstore -4 write denyoom movablekeys @sortedset 1:OW,update 2#:RO,access
  Compute the intersection of sorted sets and store it.
  since 2.0.0, O(N*K)+O(M*log(M)) worst case, N = size of the smallest sorted set, K = sorted
    sets, M = members in the result
  args destination#0 numkeys:int key#1... [WEIGHTS=weight:int]... [AGGREGATE=aggregate<SUM | MIN |
    MAX>]

zlexcount 4 readonly fast @sortedset 1:RO,access
  Count the members in a lexicographic range.
  since 2.8.9, O(log(N)), N = members in the sorted set
  args key#0 min max

zmpop -4 write movablekeys @sortedset 1#:RW,access,delete
  Pop members from the first non-empty sorted set.
  since 7.0.0, O(K) + O(M*log(N)), K = keys, N = members, M = members popped
  args numkeys:int key#0... where<MIN | MAX> [COUNT=count:int]

zmscore -3 readonly fast @sortedset 1:RO,access
  Return the scores of several members.
  since 6.2.0, O(N), N = members requested
  args key#0 member...

zpopmax -2 write fast @sortedset 1:RW,access,delete
  Pop the highest-scoring members.
  since 5.0.0, O(log(N)*M), N = members, M = members popped
  args key#0 [count:int]

zpopmin -2 write fast @sortedset 1:RW,access,delete
  Pop the lowest-scoring members.
  since 5.0.0, O(log(N)*M), N = members, M = members popped
  args key#0 [count:int]

zrandmember -2 readonly @sortedset 1:RO,access
  Return members picked at random.
  since 6.2.0, O(N), N = elements returned
  args key#0 [options{count:int [WITHSCORES]}]
  tips nondeterministic_output

zrange -4 readonly @sortedset 1:RO,access
  Return members by rank, score or lexicographic range.
  since 1.2.0, O(log(N)+M), N = members, M = members returned
  args key#0 start stop [sortby@6.2.0<BYSCORE | BYLEX>] [REV@6.2.0]
    [LIMIT=offset_count@6.2.0{offset:int count:int}] [WITHSCORES]
  6.2.0 `REV`, `BYSCORE`, `BYLEX` and `LIMIT`.

zrangebylex -4 readonly @sortedset 1:RO,access
  Return members in a lexicographic range.
  since 2.8.9, O(log(N)+M), N = members, M = members returned
  args key#0 min max [LIMIT=offset_count{offset:int count:int}]
  gone 6.2.0 `ZRANGE`, `BYLEX`

zrangebyscore -4 readonly @sortedset 1:RO,access
  Return members in a range of scores.
  since 1.0.5, O(log(N)+M), N = members, M = members returned
  args key#0 min:double max:double [WITHSCORES@2.0.0] [LIMIT=offset_count{offset:int count:int}]
  gone 6.2.0 `ZRANGE`, `BYSCORE`
  2.0.0 `WITHSCORES`.

zrangestore -5 write denyoom @sortedset 1:OW,update 2:RO,access
  Select members by rank, score or lexicographic range and store them.
  since 6.2.0, O(log(N)+M), N = members, M = members stored
  args dst#0 src#1 min max [sortby<BYSCORE | BYLEX>] [REV] [LIMIT=offset_count{offset:int
    count:int}]

zrank 3 readonly fast @sortedset 1:RO,access
  Return a member's rank in ascending score order.
  since 2.0.0, O(log(N))
  args key#0 member

zrem -3 write fast @sortedset 1:RW,delete
  Remove members from a sorted set.
  since 1.2.0, O(M*log(N)), N = members, M = members to remove
  args key#0 member...
  2.4.0 Several members.

zremrangebylex 4 write @sortedset 1:RW,delete
  Remove the members in a lexicographic range.
  since 2.8.9, O(log(N)+M), N = members, M = members removed
  args key#0 min max

zremrangebyrank 4 write @sortedset 1:RW,delete
  Remove the members in a range of ranks.
  since 2.0.0, O(log(N)+M), N = members, M = members removed
  args key#0 start:int stop:int

zremrangebyscore 4 write @sortedset 1:RW,delete
  Remove the members in a range of scores.
  since 1.2.0, O(log(N)+M), N = members, M = members removed
  args key#0 min:double max:double

zrevrange -4 readonly @sortedset 1:RO,access
  Return members in a range of ranks, in descending score order.
  since 1.2.0, O(log(N)+M), N = members, M = members returned
  args key#0 start:int stop:int [WITHSCORES]
  gone 6.2.0 `ZRANGE`, `REV`

zrevrangebylex -4 readonly @sortedset 1:RO,access
  Return members in a lexicographic range, in descending order.
  since 2.8.9, O(log(N)+M), N = members, M = members returned
  args key#0 max min [LIMIT=offset_count{offset:int count:int}]
  gone 6.2.0 `ZRANGE`, `REV` and `BYLEX`

zrevrangebyscore -4 readonly @sortedset 1:RO,access
  Return members in a range of scores, in descending order.
  since 2.2.0, O(log(N)+M), N = members, M = members returned
  args key#0 max:double min:double [WITHSCORES] [LIMIT=offset_count{offset:int count:int}]
  gone 6.2.0 `ZRANGE`, `REV` and `BYSCORE`
  2.1.6 Open ends of ranges.

zrevrank 3 readonly fast @sortedset 1:RO,access
  Return a member's rank in descending score order.
  since 2.0.0, O(log(N))
  args key#0 member

zscan -3 readonly @sortedset 1:RO,access
  Iterate over a sorted set with a cursor.
  since 2.8.0, O(1) per call, O(N) for a full iteration, N = elements
  args key#0 cursor:int [MATCH=pattern:pattern] [COUNT=count:int]
  tips nondeterministic_output

zscore 3 readonly fast @sortedset 1:RO,access
  Return the score of a member.
  since 1.2.0, O(1)
  args key#0 member

zunion -3 readonly movablekeys @sortedset 1#:RO,access
  Compute the union of sorted sets.
  since 6.2.0, O(N)+O(M*log(M)), N = total members in all sorted sets, M = members in the result
  args numkeys:int key#0... [WEIGHTS=weight:int]... [AGGREGATE=aggregate<SUM | MIN | MAX>]
    [WITHSCORES]

zunionstore -4 write denyoom movablekeys @sortedset 1:OW,update 2#:RO,access
  Compute the union of sorted sets and store it.
  since 2.0.0, O(N)+O(M*log(M)), N = total members in all sorted sets, M = members in the result
  args destination#0 numkeys:int key#1... [WEIGHTS=weight:int]... [AGGREGATE=aggregate<SUM | MIN |
    MAX>]
""",
    ),
)
