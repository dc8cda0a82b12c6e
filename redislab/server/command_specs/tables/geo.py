"""Specs of the Redis 7.0 geospatial commands.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "geo",
        """
geoadd -5 write denyoom @geo 1:RW,update
  Add or update members of a geospatial index by longitude and latitude.
  since 3.2.0, O(log(N)) per member, N = members in the sorted set
  args key#0 [condition@6.2.0<NX | XX>] [CH/change@6.2.0]
    longitude_latitude_member{longitude:double latitude:double member}...
  6.2.0 `CH`, `NX` and `XX`.

geodist -4 readonly @geo 1:RO,access
  Compute the distance between two geospatial members.
  since 3.2.0, O(log(N))
  args key#0 member1 member2 [unit<M | KM | FT | MI>]

geohash -2 readonly @geo 1:RO,access
  Return the geohash string of each given member.
  since 3.2.0, O(log(N)) per member requested, N = members
  args key#0 member...

geopos -2 readonly @geo 1:RO,access
  Return the coordinates of each given member.
  since 3.2.0, O(N), N = members requested
  args key#0 member...

georadius -6 write denyoom movablekeys @geo 1:RO,access STORE@6:OW,update STOREDIST@6:OW,update
  Find members within a radius of a point, optionally storing them.
  since 3.2.0, O(N+log(M)), N = members in the circle's bounding box, M = members in the index
  args key#0 longitude:double latitude:double radius:double unit<M | KM | FT | MI> [WITHCOORD]
    [WITHDIST] [WITHHASH] [count{COUNT=count:int [ANY@6.2.0]}] [order<ASC | DESC>] [STORE=key#1]
    [STOREDIST=key#2]
  gone 6.2.0 `GEOSEARCH` or `GEOSEARCHSTORE`, `BYRADIUS`
  6.2.0 `ANY` for `COUNT`.
  7.0.0 Units in upper case.

georadius_ro -6 readonly @geo 1:RO,access
  Find members within a radius of a point (read-only).
  since 3.2.10, O(N+log(M)), N = members in the circle's bounding box, M = members in the index
  args key#0 longitude:double latitude:double radius:double unit<M | KM | FT | MI> [WITHCOORD]
    [WITHDIST] [WITHHASH] [count{COUNT=count:int [ANY@6.2.0]}] [order<ASC | DESC>]
  gone 6.2.0 `GEOSEARCH`, `BYRADIUS`
  6.2.0 `ANY` for `COUNT`.

georadiusbymember -5 write denyoom movablekeys @geo 1:RO,access STORE@5:OW,update
    STOREDIST@5:OW,update
  Find members within a radius of another member, optionally storing them.
  since 3.2.0, O(N+log(M)), N = members in the circle's bounding box, M = members in the index
  args key#0 member radius:double unit<M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]
    [count{COUNT=count:int [ANY]}] [order<ASC | DESC>] [STORE=key#1] [STOREDIST=key#2]
  gone 6.2.0 `GEOSEARCH` or `GEOSEARCHSTORE`, `BYRADIUS` and `FROMMEMBER`
  7.0.0 Units in upper case.

georadiusbymember_ro -5 readonly @geo 1:RO,access
  Find members within a radius of another member (read-only).
  since 3.2.10, O(N+log(M)), N = members in the circle's bounding box, M = members in the index
  args key#0 member radius:double unit<M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH]
    [count{COUNT=count:int [ANY]}] [order<ASC | DESC>]
  gone 6.2.0 `GEOSEARCH`, `BYRADIUS` and `FROMMEMBER`

geosearch -7 readonly @geo 1:RO,access
  Find geospatial members within a circle or a box.
  since 6.2.0, O(N+log(M)), N = members in the grid cells around the shape, M = members in the
    shape
  args key#0 from<FROMMEMBER=member | FROMLONLAT=longitude_latitude{longitude:double
    latitude:double}> by<circle{BYRADIUS=radius:double unit<M | KM | FT | MI>} |
    box{BYBOX=width:double height:double unit<M | KM | FT | MI>}> [order<ASC | DESC>]
    [count{COUNT=count:int [ANY]}] [WITHCOORD] [WITHDIST] [WITHHASH]
  7.0.0 Units in upper case.

geosearchstore -8 write denyoom @geo 1:OW,update 2:RO,access
  Find geospatial members within a circle or a box and store them.
  since 6.2.0, O(N+log(M)), N = members in the grid cells around the shape, M = members in the
    shape
  args destination#0 source#1 from<FROMMEMBER=member |
    FROMLONLAT=longitude_latitude{longitude:double latitude:double}>
    by<circle{BYRADIUS=radius:double unit<M | KM | FT | MI>} | box{BYBOX=width:double
    height:double unit<M | KM | FT | MI>}> [order<ASC | DESC>] [count{COUNT=count:int [ANY]}]
    [STOREDIST]
  7.0.0 Units in upper case.
""",
    ),
)
