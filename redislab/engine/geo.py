"""Geo commands: GEOADD, GEOSEARCH, GEODIST and others, on sorted sets scored by geohash.

The arithmetic is in `geohash.py`. Follows `src/geo.c` of Redis 7.0, where all search commands share
one option parser (`_Search` here). As a result, GEORADIUS also accepts options that its
documentation does not list.
"""

from dataclasses import dataclass
from typing import NamedTuple

from redislab.engine import geohash
from redislab.engine.arguments import parse_float, parse_int
from redislab.engine.errors import CommandError, error_arg, syntax_error
from redislab.engine.sorted_set_ranges import store
from redislab.engine.sorted_sets import add
from redislab.engine.table import Caller, Reply, command
from redislab.engine.values import SortedSetValue
from redislab.wire.resp import (
    EMPTY_ARRAY,
    NULL,
    NULL_ARRAY,
    array,
    bulk,
    bulks,
    integer,
    nullable_bulks,
)

_METERS_PER_UNIT = {b"m": 1.0, b"km": 1000.0, b"ft": 0.3048, b"mi": 1609.34}
_UNDECODABLE_MEMBER_ERROR = "ERR could not decode requested zset member"


class Found(NamedTuple):
    """A member that a search found."""

    distance_m: float  # from the center
    score: float
    member: bytes


@dataclass(slots=True)
class Area:
    """The search area, filled in as the options are parsed."""

    center: tuple[float, float] | None = None  # longitude, latitude
    extent: tuple[float, float, float | None] | None = None  # width, height, radius
    unit_m: float = 1.0

    def shape(self) -> geohash.Shape:
        """Return the completed area as a shape."""
        assert self.center is not None
        assert self.extent is not None
        longitude, latitude = self.center
        width, height, radius = self.extent
        return geohash.Shape(longitude, latitude, width, height, radius, self.unit_m)


@dataclass(slots=True)
class Options:
    """The options that control a search's results."""

    with_distance: bool = False
    with_hash: bool = False
    with_coordinates: bool = False
    any: bool = False
    order: bytes = b""  # asc, desc or as found
    count: int = 0  # 0 for no limit
    store_key: bytes | None = None
    store_distance: bool = False


# -- single members ------------------------------------------------------------------------------


@command("geoadd")
def geoadd(c: Caller, args: list[bytes]) -> Reply:
    """GEOADD key [NX|XX] [CH] longitude latitude member [...]; propagated as ZADD."""
    at = 2
    while at < len(args) and args[at].lower() in {b"nx", b"xx", b"ch"}:
        at += 1
    options = frozenset(option.lower() for option in args[2:at])
    if (len(args) - at) % 3 or {b"nx", b"xx"} <= options:
        raise syntax_error()
    pairs = []
    scored = []
    for i in range(at, len(args), 3):
        bits = geohash.encode(*_parse_coordinates(args[i], args[i + 1]))
        pairs.append((float(bits), args[i + 2]))
        scored += [b"%d" % bits, args[i + 2]]
    if not pairs:
        raise syntax_error()
    before = c.engine.dirty
    reply = add(c, args[1], pairs, options)
    if c.engine.dirty != before:
        c.rewrite(b"zadd", *args[1:at], *scored)
    return reply


@command("geopos")
def geopos(c: Caller, args: list[bytes]) -> Reply:
    """GEOPOS key member [member ...]: longitude and latitude of each."""
    scores = _scores(c, args)
    null = NULL_ARRAY[c.resp]
    return array([null if score is None else _coordinates_reply(score, c.resp) for score in scores])


@command("geohash")
def geohash_(c: Caller, args: list[bytes]) -> Reply:
    """GEOHASH key member [member ...]: the standard geohash string of each."""
    scores = _scores(c, args)
    texts = [None if score is None else geohash.text(score) for score in scores]
    return nullable_bulks(texts, c.resp)


@command("geodist")
def geodist(c: Caller, args: list[bytes]) -> Reply:
    """GEODIST key member1 member2 [M|KM|FT|MI]."""
    unit_m = _parse_unit(args[4]) if len(args) == 5 else 1.0
    if len(args) > 5:
        raise syntax_error()
    first, second = _scores(c, args[:4])
    if first is None or second is None:
        return NULL[c.resp]
    meters = geohash.distance(*geohash.coordinates(first), *geohash.coordinates(second))
    return bulk(_four_decimals(meters / unit_m))


def _scores(c: Caller, args: list[bytes]) -> list[float | None]:
    """The scores of the members that a request names; a missing key has no members."""
    members = c.db.typed_read(args[1], SortedSetValue) or SortedSetValue()
    return [members.scores.get(member) for member in args[2:]]


# -- searches ------------------------------------------------------------------------------------


@command("geosearch")
def geosearch(c: Caller, args: list[bytes]) -> Reply:
    """GEOSEARCH key FROMMEMBER|FROMLONLAT ... BYRADIUS|BYBOX ... [options]."""
    return _Search(c, args, 1, 2, stores=False).run(Area(), Options())


@command("geosearchstore")
def geosearchstore(c: Caller, args: list[bytes]) -> Reply:
    """GEOSEARCHSTORE destination source FROMMEMBER|FROMLONLAT ... [STOREDIST]."""
    return _Search(c, args, 2, 3, stores=True).run(Area(), Options(store_key=args[1]))


@command("georadius")
def georadius(c: Caller, args: list[bytes]) -> Reply:
    """GEORADIUS key longitude latitude radius unit [options] [STORE key|STOREDIST key]."""
    return _radius_by_coordinates(c, args, stores=True)


@command("georadius_ro")
def georadius_ro(c: Caller, args: list[bytes]) -> Reply:
    """GEORADIUS_RO key longitude latitude radius unit [options]."""
    return _radius_by_coordinates(c, args, stores=False)


@command("georadiusbymember")
def georadiusbymember(c: Caller, args: list[bytes]) -> Reply:
    """GEORADIUSBYMEMBER key member radius unit [options] [STORE key|STOREDIST key]."""
    return _radius_by_member(c, args, stores=True)


@command("georadiusbymember_ro")
def georadiusbymember_ro(c: Caller, args: list[bytes]) -> Reply:
    """GEORADIUSBYMEMBER_RO key member radius unit [options]."""
    return _radius_by_member(c, args, stores=False)


def _radius_by_coordinates(c: Caller, args: list[bytes], *, stores: bool) -> bytes:
    search = _Search(c, args, 1, 6, stores=stores, fixed=True)
    area = Area(center=_parse_coordinates(args[2], args[3]))
    _parse_radius(area, args[4], args[5])
    return search.run(area, Options())


def _radius_by_member(c: Caller, args: list[bytes], *, stores: bool) -> bytes:
    search = _Search(c, args, 1, 5, stores=stores, fixed=True)
    area = Area()
    if search.members is not None:  # a missing key leaves the radius unread, as in Redis
        area.center = _member_coordinates(search.members, args[2])
        _parse_radius(area, args[3], args[4])
    return search.run(area, Options())


class _Search:
    """One request of the GEOSEARCH and GEORADIUS family.

    Args:
        c: The caller.
        args: The request.
        key_at: The index of the key argument.
        options_at: The index of the first option.
        stores: Whether the command can store its results.
        fixed: Whether the center and radius come before the options (GEORADIUS).

    Raises:
        CommandError: WRONGTYPE, before anything else is checked.
    """

    def __init__(
        self,
        c: Caller,
        args: list[bytes],
        key_at: int,
        options_at: int,
        *,
        stores: bool,
        fixed: bool = False,
    ) -> None:
        self.c = c
        self.args = args
        self.at = options_at
        self.stores = stores
        self.fixed = fixed
        self.members = c.db.typed_read(args[key_at], SortedSetValue)
        # Which of the mutually exclusive options were given.
        self.from_member = self.from_lonlat = self.by_radius = self.by_box = False

    def run(self, area: Area, options: Options) -> bytes:
        """Read the options, search, and reply or store."""
        while self.at < len(self.args):
            word = self.args[self.at].lower()
            left = len(self.args) - self.at - 1
            if not self._parse_result_option(word, left, options) and (
                self.fixed or not self._parse_area_option(word, left, area)
            ):
                raise syntax_error()
            self.at += 1
        self._check(options)
        if self.members is None:
            found: list[Found] = []
        else:
            found = _find(self.members, area.shape(), options.count if options.any else 0)
        order = options.order or (b"asc" if options.count and not options.any else b"")
        if order:
            found.sort(key=lambda hit: hit.distance_m, reverse=order == b"desc")
        if options.count:
            del found[options.count :]
        if options.store_key is not None:
            return self._store(found, area, options)
        return _reply(found, area, options, self.c.resp) if found else EMPTY_ARRAY

    def _parse_result_option(self, word: bytes, left: int, options: Options) -> bool:
        """Parse an option that controls the results; return whether `word` was one."""
        if word == b"withdist":
            options.with_distance = True
        elif word == b"withhash":
            options.with_hash = True
        elif word == b"withcoord":
            options.with_coordinates = True
        elif word == b"any":
            options.any = True
        elif word in {b"asc", b"desc"}:
            options.order = word
        elif word == b"count" and left >= 1:
            options.count = parse_int(self.args[self.at + 1])
            if options.count <= 0:
                raise CommandError("ERR COUNT must be > 0")
            self.at += 1
        elif word in {b"store", b"storedist"} and self.fixed and self.stores and left >= 1:
            options.store_key = self.args[self.at + 1]
            options.store_distance = word == b"storedist"
            self.at += 1
        elif word == b"storedist" and self.stores and not self.fixed:
            options.store_distance = True
        else:
            return False
        return True

    def _parse_area_option(self, word: bytes, left: int, area: Area) -> bool:
        """Parse a GEOSEARCH option that defines the area; return whether `word` was one."""
        args, at = self.args, self.at
        if word == b"frommember" and left >= 1 and not self.from_lonlat:
            if self.members is not None:
                area.center = _member_coordinates(self.members, args[at + 1])
            self.from_member = True
            self.at += 1
        elif word == b"fromlonlat" and left >= 2 and not self.from_member:
            area.center = _parse_coordinates(args[at + 1], args[at + 2])
            self.from_lonlat = True
            self.at += 2
        elif word == b"byradius" and left >= 2 and not self.by_box:
            _parse_radius(area, args[at + 1], args[at + 2])
            self.by_radius = True
            self.at += 2
        elif word == b"bybox" and left >= 3 and not self.by_radius:
            _parse_box(area, args[at + 1], args[at + 2], args[at + 3])
            self.by_box = True
            self.at += 3
        else:
            return False
        return True

    def _check(self, options: Options) -> None:
        """Reject conflicting or missing options."""
        details = options.with_distance or options.with_hash or options.with_coordinates
        if options.store_key is not None and details:
            subject = "STORE option in GEORADIUS" if self.fixed else "GEOSEARCHSTORE"
            raise CommandError(
                f"ERR {subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
            )
        name = error_arg(self.args[0])
        if not (self.fixed or self.from_member or self.from_lonlat):
            raise CommandError(
                f"ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {name}"
            )
        if not (self.fixed or self.by_radius or self.by_box):
            raise CommandError(f"ERR exactly one of BYRADIUS and BYBOX can be specified for {name}")
        if options.any and not options.count:
            raise CommandError("ERR the ANY argument requires COUNT argument")

    def _store(self, found: list[Found], area: Area, options: Options) -> bytes:
        """Store what was found as a sorted set, by geohash or by distance."""
        assert options.store_key is not None
        pairs = [
            (hit.distance_m / area.unit_m if options.store_distance else hit.score, hit.member)
            for hit in found
        ]
        event = b"georadiusstore" if self.fixed else b"geosearchstore"
        return store(self.c, options.store_key, pairs, event, len(pairs))


def _find(members: SortedSetValue, shape: geohash.Shape, limit: int) -> list[Found]:
    """The members within a shape, rectangle by rectangle; at most `limit`, if that is not 0."""
    found: list[Found] = []
    for low, end in geohash.score_ranges(shape):
        start = members.order.bisect_left((float(low),))
        stop = members.order.bisect_left((float(end),))
        for score, member in members.order.islice(start, stop):
            if limit and len(found) >= limit:
                return found
            distance_m = shape.distance_to(*geohash.coordinates(score))
            if distance_m is not None:
                found.append(Found(distance_m, score, member))
    return found


def _reply(found: list[Found], area: Area, options: Options, resp: int) -> bytes:
    """The members found, each with the details that were asked for."""
    if not (options.with_distance or options.with_hash or options.with_coordinates):
        return bulks([hit.member for hit in found])
    rows = []
    for hit in found:
        row = [bulk(hit.member)]
        if options.with_distance:
            row.append(bulk(_four_decimals(hit.distance_m / area.unit_m)))
        if options.with_hash:
            row.append(integer(int(hit.score)))
        if options.with_coordinates:
            row.append(_coordinates_reply(hit.score, resp))
        rows.append(array(row))
    return array(rows)


# -- arguments and answers -----------------------------------------------------------------------


def _parse_coordinates(longitude: bytes, latitude: bytes) -> tuple[float, float]:
    """A longitude and a latitude within the bounds of the map."""
    east, north = parse_float(longitude), parse_float(latitude)
    if abs(east) > geohash.LONGITUDE_MAX or abs(north) > geohash.LATITUDE_MAX:
        raise CommandError(f"ERR invalid longitude,latitude pair {east:f},{north:f}")
    return east, north


def _member_coordinates(members: SortedSetValue, member: bytes) -> tuple[float, float]:
    """Return a member's longitude and latitude."""
    score = members.scores.get(member)
    if score is None:
        raise CommandError(_UNDECODABLE_MEMBER_ERROR)
    return geohash.coordinates(score)


def _parse_radius(area: Area, radius: bytes, unit: bytes) -> None:
    number = parse_float(radius, "ERR need numeric radius")
    if number < 0:
        raise CommandError("ERR radius cannot be negative")
    area.unit_m = _parse_unit(unit)
    area.extent = (2 * number, 2 * number, number)


def _parse_box(area: Area, width: bytes, height: bytes, unit: bytes) -> None:
    box_width = parse_float(width, "ERR need numeric width")
    box_height = parse_float(height, "ERR need numeric height")
    if box_width < 0 or box_height < 0:
        raise CommandError("ERR height or width cannot be negative")
    area.unit_m = _parse_unit(unit)
    area.extent = (box_width, box_height, None)


def _parse_unit(text: bytes) -> float:
    """The length of a unit in meters."""
    meters = _METERS_PER_UNIT.get(text.lower())
    if meters is None:
        raise CommandError("ERR unsupported unit provided. please use M, KM, FT, MI")
    return meters


def _coordinates_reply(score: float, resp: int) -> bytes:
    """Longitude and latitude as a reply: doubles in RESP3, with up to 17 decimals in both."""
    texts = [_format_degrees(degrees) for degrees in geohash.coordinates(score)]
    if resp == 3:
        return array([b",%b\r\n" % text for text in texts])
    return bulks(texts)


def _format_degrees(degrees: float) -> bytes:
    text = (b"%.17f" % degrees).rstrip(b"0").rstrip(b".")
    return b"0" if text == b"-0" else text


def _four_decimals(number: float) -> bytes:
    """A distance: four decimals, rounded half to even."""
    whole, decimals = divmod(round(number * 10000.0), 10000)
    return b"%d.%04d" % (whole, decimals)
