"""Identify who uploaded an exercise sheet from its LMS file name (Canvas, Moodle, Blackboard).

    Moodle      Ada Okafor_501_assignsubmission_file/x.ipynb
                Ada Okafor_501_assignsubmission_file_x.ipynb
    Canvas      okaforada_LATE_31001_9900101_x.ipynb
                okaforada_31001_text.html (typed in, instead of a file)
    Blackboard  Sheet 3_aokafor_attempt_2026-03-01-09-30-00_x.ipynb
                Sheet 3_aokafor_attempt_2026-03-01-09-30-00.txt (the attempt's receipt)

`x.ipynb` is the student's own file name. That name, and any path inside an uploaded zip file, could
imitate these patterns, so only the leftmost match in a path counts.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from functools import lru_cache
from itertools import takewhile

from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id

ID_IN_PATH_MIN = 4
"""The minimum length of a student ID that is searched for in file names."""

_FILE_NAME_PATTERNS = {
    "Moodle": re.compile(r"(?P<name>.*?)_(?P<account>\d+)_assignsubmission_"),
    "Canvas": re.compile(
        r"(?:(?P<name>[^\sA-Z_]*?(?:_[^\sA-Z\d_]+)*?)[_-])??(?P<late>(?:LATE|late)_)?"
        r"(?<![^_-])(?P<account>[1-9]\d*)_(?:question_\d+_)?"
        r"(?P<attachment>\d+(?=_)|(?:text|link)(?=\.html$))_?"
    ),
    # The word "attempt" is translated.
    "Blackboard": re.compile(
        r"(?P<account>.+?_.+?)_[^\W\d_]+_(?P<time>\d{4}(?:-\d\d){5})(?=[_.]|$)"
    ),
}
_ANONYMOUS_NAMES = {"", "participant", "anon", "anonymous"}
_NAME_MAX = 64  # the longest ID or name that is searched for in a file name
# Chinese, Japanese and Korean need no space between words, so each of their characters is a token.
_TOKEN = re.compile(r"\d+|[^\W\d_\u1100-\u11ff\u2e80-\U0003ffff]+|\S")
_YEAR = r"(?:19|20)\d\d"
_DATE = re.compile(
    rf"(?<!\d)(?:{_YEAR}([-_.])\d\d?\1\d\d?|\d\d?([-_.])\d\d\2{_YEAR}|{_YEAR}-{_YEAR}"
    rf"|(?:spring|summer|fall|autumn|winter)[-_ ]?{_YEAR}|{_YEAR}(?:年|级|届|学年|[春秋]季?))(?!\d)"
    r"|第.{1,2}[周章]",
    re.IGNORECASE,
)
_MAYBE_DATE = re.compile(rf"{_YEAR}(?:(?:0[1-9]|1[0-2])[0-3]\d)?")


@dataclass(frozen=True)
class Attempt:
    """A file's place among a student's uploads, according to the platform.

    Attributes:
        platform: "Moodle", "Canvas" or "Blackboard".
        account: Whose uploads they are.
        number: Greater for a later upload, or 0 if the order is unknown.
        name: What the uploads that replace each other have in common.
        is_late: Whether the file's name says so, as only Canvas's do.
        zips: The times of Moodle's zip files that had it.
        downloads: Two files that share one of these are from the same attempt.
    """

    platform: str
    account: str
    number: int = 0
    name: str = ""
    is_late: bool = False
    zips: frozenset[int] = frozenset()
    downloads: frozenset[object] = frozenset()


@dataclass(frozen=True)
class Uploader:
    """The uploader details encoded in a platform's file name.

    Attributes:
        platform: "Moodle", "Canvas" or "Blackboard".
        name: The person's name, or "" if the platform gives none.
        account: The platform's user number, or Blackboard's "assignment_username".
        download: The path of the folder or zip file that the platform created.
        attempt: Which of the person's uploads this is, as far as the name says.
    """

    platform: str
    name: str
    account: str
    download: tuple[str, ...]
    attempt: Attempt = field(compare=False)


def _attempt_in(platform: str, found: re.Match[str]) -> Attempt:
    """Read Blackboard's time of the attempt, or Canvas's number of the file. Moodle has neither."""
    if platform == "Blackboard":
        return Attempt(platform, found["account"], int(found["time"].replace("-", "")))
    if platform == "Canvas":
        # Canvas also numbers the files of one attempt, so only a file of the same name replaces
        # another. It turns a second x.ipynb into x-1.ipynb, and a browser into x (1).ipynb.
        name = re.sub(r"(?:-\d+| ?\(\d+\))*\.\w+$", "", found.string[found.end() :])
        number = int(found["attachment"]) if found["attachment"].isdecimal() else 0
        return Attempt(platform, found["account"], number, name, bool(found["late"]))
    return Attempt(platform, found["account"])


def is_receipt(parts: Sequence[str]) -> bool:
    """Return whether a file is the note that Blackboard adds to every attempt."""
    found = _FILE_NAME_PATTERNS["Blackboard"].match(parts[-1])
    return found is not None and parts[-1][found.end() :] == ".txt"


def _has_long_id_numbers(found: re.Match[str]) -> bool:
    """Return whether a file name's account and attachment IDs have at least 3 and 5 digits."""
    return len(found["account"]) >= 3 and len(found["attachment"]) >= 5


def uploader_in(
    parts: Sequence[str], is_canvas: Callable[[re.Match[str]], bool] = _has_long_id_numbers
) -> Uploader | None:
    """Parse the outermost part of a path that a platform has named.

    Canvas's names have no keyword, so `is_canvas` has to tell them from "sheet_3_2026_final".
    """
    for at, part in enumerate(parts):
        matches = {
            name: found for name, each in _FILE_NAME_PATTERNS.items() if (found := each.match(part))
        }
        if "Canvas" in matches and not is_canvas(matches["Canvas"]):
            del matches["Canvas"]
        if matches:
            platform = min(matches, key=lambda each: matches[each].end())
            match = matches[platform]
            name = match.groupdict().get("name") or ""
            name = "" if name.casefold() in _ANONYMOUS_NAMES else name
            account, attempt = match["account"], _attempt_in(platform, match)
            return Uploader(platform, name, account, tuple(parts[:at]), attempt)
    return None


class Evidence(IntEnum):
    """How well a file's name identifies a student. Stronger evidence is greater."""

    OUTSIDER = 0
    """The file name identifies someone who is not in the class list."""
    NONE = 1
    """The file name identifies no student or several, so only the sheet shows whose it is."""
    NAME = 2
    ACCOUNT = 3


@dataclass(frozen=True)
class Sender:
    """The student who submitted a file, as far as the file's name shows.

    Attributes:
        evidence: The strength of the identification.
        students: The candidates: one student, several with the same name, or none.
        account: A unique key for the uploader on the platform; "" if no platform named the file.
        label: A description of the uploader, for messages.
        is_disputed: Whether the path names different people, so the sheet can't settle it.
        attempt: Which of the sender's uploads this is, if the platform says so.
        name: The uploader's name, if only that makes them an outsider.
    """

    evidence: Evidence = Evidence.NONE
    students: tuple[Student, ...] = ()
    account: str = ""
    label: str = ""
    is_disputed: bool = False
    attempt: Attempt | None = None
    name: str = ""


class Directory:
    """Looks up students by ID, alias or name.

    Args:
        students: the class.
        platform: the platform that exported the class list, if any.
        own_sheet: the name of the instructor's own sheet, if that is graded.
    """

    def __init__(
        self, students: Sequence[Student], platform: str = "", own_sheet: str = ""
    ) -> None:
        self._students = students
        self._own_sheet = own_sheet
        self._platform = platform.casefold()
        self._ids = {normalize_id(each.id): each for each in students}
        self._names: dict[str, list[Student]] = defaultdict(list)
        self._by_letters: dict[tuple[object, str], list[Student]] = defaultdict(list)
        self._aliases: dict[str, list[Student]] = defaultdict(list)
        for student in students:
            words = _words(_without_accents(student.name))
            for spelling in {"".join(words[at:] + words[:at]) for at in range(len(words))}:
                self._names[spelling].append(student)
            for fold in _FOLDS:
                self._by_letters[fold, _letters(_words(fold(student.name)))].append(student)
            for alias in {normalize_id(each) for each in student.aliases if each}:
                self._aliases[alias].append(student)

    def by_id(self, text: str) -> Student | None:
        """Return the student with this ID."""
        return self._ids.get(normalize_id(text))

    def by_alias(self, text: str) -> Student | None:
        """Return the only student with this platform ID, login or email address."""
        found = self._aliases.get(normalize_id(text), [])
        return found[0] if len(found) == 1 else None

    def by_name(self, name: str, *, lossy: bool = False) -> tuple[Student, ...]:
        """Return the students with this name, in any order, case and punctuation.

        Accents are ignored only if nobody has the name as it is written. With `lossy`, letters
        outside ASCII may also be missing, as in Canvas's file names.
        """
        for fold in _FOLDS if lossy else _FOLDS[:2]:
            target = _words(fold(name))
            alike = self._by_letters.get((fold, _letters(target)), ())
            found = tuple(s for s in alike if _same_name(target, _words(fold(s.name))))
            if found:
                return found
        return ()

    def names_student(self, parts: Sequence[str]) -> bool:
        """Return whether a path has a student's name where a platform or instructor puts it."""
        uploader = uploader_in(parts)
        if uploader is not None:
            return bool(self.by_name(uploader.name))
        return any(self.by_name(part) or self._names_in(part) for part in parts)

    def senders(self, paths: Sequence[Sequence[str]], sources: Sequence[str]) -> list[Sender]:
        """Identify the sender of each path, given the name of the folder around each."""
        outer = {source: uploader_in([source], self._is_canvas) for source in set(sources)}
        arounds = [outer[source] for source in sources]
        uploaders = [
            uploader_in(parts, self._is_canvas) or around
            for parts, around in zip(paths, arounds, strict=True)
        ]
        downloads: dict[tuple[str, tuple[str, ...]], set[Uploader]] = defaultdict(set)
        for uploader in filter(None, uploaders):
            downloads[uploader.platform, uploader.download].add(uploader)
        known: dict[Uploader, Sender] = {}
        for (platform, _), group in downloads.items():
            identify = self._by_username if platform == "Blackboard" else self._by_number
            known |= identify(group)
        return [
            self._sender_from_path(parts)
            if uploader is None
            else replace(known[uploader], attempt=None if around else self._attempt(uploader))
            for parts, uploader, around in zip(paths, uploaders, arounds, strict=True)
        ]

    def _attempt(self, uploader: Uploader) -> Attempt | None:
        """Return an upload's place, unless a student may have chosen the name that says it."""
        is_in_own_folder = self._sender_from_path((*uploader.download, "")).students
        is_other_platform = self._platform not in {"", uploader.platform.casefold()}
        return None if is_in_own_folder or is_other_platform else uploader.attempt

    def _is_canvas(self, found: re.Match[str]) -> bool:
        name, account = found["name"] or "", found["account"]
        if self.by_name(name, lossy=True) or self.by_alias(account):
            return True
        if self._platform == "canvas":
            return _has_long_id_numbers(found) or (bool(name) and found.string.endswith(".ipynb"))
        has_id = self.by_id(account) or self.by_id(found["attachment"])
        return _has_long_id_numbers(found) and not has_id

    def _by_number(self, group: set[Uploader]) -> dict[Uploader, Sender]:
        """Identify the uploaders of one Moodle or Canvas download."""
        named = {u: self.by_name(u.name, lossy=u.platform == "Canvas") for u in group}
        numbered = {u: self.by_alias(u.account) for u in group}
        are_aliases = any(numbered.values())
        for uploader in group:
            student = self.by_id(uploader.account)
            if not are_aliases or (student in named[uploader] and not numbered[uploader]):
                numbered[uploader] = student
        # A platform's number can equal an unrelated student ID by chance. The numbers count only
        # if the class list is known to have them: it is Canvas's own, or most names confirm them.
        confirmed = {
            u for u in group if numbered[u] in named[u] and (are_aliases or len(named[u]) == 1)
        }
        is_canvas = self._platform == "canvas" and all(u.platform == "Canvas" for u in group)
        has_numbers = is_canvas or 2 * len(confirmed) > sum(map(bool, named.values()))
        has_names = any(each.name for each in self._students)
        found = {}
        for uploader in group:
            student, students = numbered[uploader], named[uploader]
            comparable = bool(uploader.name) and has_names
            trusted = has_numbers or uploader in confirmed or (are_aliases and not comparable)
            if student and trusted:
                evidence, students = Evidence.ACCOUNT, (student,)
            elif has_numbers or (comparable and not students):
                evidence = Evidence.OUTSIDER
            else:
                evidence = Evidence.NAME if len(students) == 1 else Evidence.NONE
            account = f"{uploader.platform} {uploader.account}"
            label = f"{uploader.name} ({account})" if uploader.name else account
            name = "" if has_numbers or students else uploader.name
            found[uploader] = Sender(evidence, students, account, label, name=name)
        return found

    def _by_username(self, group: set[Uploader]) -> dict[Uploader, Sender]:
        """Identify the uploaders of one Blackboard download."""
        # Both the assignment and the username may contain underscores, but all files share the
        # assignment. Without this limit, the stranger "j_smith" would pass for "smith".
        columns = zip(*(each.account.split("_")[:-1] for each in group), strict=False)
        shared = len(list(takewhile(lambda parts: len(set(parts)) == 1, columns)))
        logins = {
            each: [each.account.split("_", at + 1)[-1] for at in range(max(shared, 1))]
            for each in group
        }
        students = {u: next(filter(None, map(self._by_login, logins[u])), None) for u in group}
        has_logins = self._platform == "blackboard" or any(students.values())
        unknown = Evidence.OUTSIDER if has_logins else Evidence.NONE
        found = {}
        for uploader, student in students.items():
            account = f"Blackboard {logins[uploader][-1]}"
            found[uploader] = (
                Sender(Evidence.ACCOUNT, (student,), account, account)
                if student
                else Sender(unknown, (), account, account)
            )
        return found

    def _by_login(self, login: str) -> Student | None:
        return self.by_alias(login) or self.by_id(login)

    def _sender_from_path(self, parts: Sequence[str]) -> Sender:
        """Look for a student's ID or name in the folders and the file name, from the outside in."""
        suspects: dict[Student, None] = {}
        is_disputed = False
        for at, written in enumerate(parts):
            # The sheet's name, where `make` put it, names nobody.
            part = written.replace(f"sheet-{self._own_sheet}-", "sheet-1-", 1)
            is_folder = at < len(parts) - 1
            named = self._names_in(part)
            # An ID such as 2024 may be a year, unless it is all that the file is called.
            stem = "" if is_folder else re.sub(r"^sheet-\w+-|\.\w+$", "", part)
            ids = [s for s in self._ids_in(part) if s.id == stem or not _MAYBE_DATE.fullmatch(s.id)]
            if not ids and is_folder:
                name = re.sub(r"(?i)\.zip$", "", part)
                alias = self.by_alias(name) if len(name) >= ID_IN_PATH_MIN else None
                exact = (alias,) if alias else self.by_name(name)
                ids, named = (list(exact), []) if len(exact) == 1 else ([], named)
            # An ID settles which of several namesakes is meant.
            people = [[each] for each in ids] + [g for g in named if set(g).isdisjoint(ids)]
            found = [student for group in people for student in group]
            is_disputed |= len(people) > 1 or bool(
                found and suspects and set(found).isdisjoint(suspects)
            )
            # A folder with a name among other words may be the whole class's.
            if len(found) == 1 and not is_disputed and (ids or not is_folder):
                return Sender(Evidence.NAME, tuple(found))
            suspects |= dict.fromkeys(found)
        return Sender(students=tuple(suspects), label="its uploader", is_disputed=is_disputed)

    def _ids_in(self, part: str) -> list[Student]:
        """Return the students whose ID is in a file name, even if it touches other words."""
        text = _DATE.sub(" ", unicodedata.normalize("NFKC", part))

        def find(word: str) -> Student | None:
            return self.by_id(word) if len(word) >= ID_IN_PATH_MIN else None

        starts = {each.start() for each in _TOKEN.finditer(text)}
        # An ID such as B2201 can follow a name in the same script.
        for digits in re.finditer(r"(?<=[A-Za-z])\d", text):
            starts |= set(range(max(0, digits.start() - 3), digits.start()))
        ends = {each.end() for each in _TOKEN.finditer(text)}
        return list(dict.fromkeys(_longest_matches(text, starts, ends, find)))

    def _names_in(self, part: str) -> list[list[Student]]:
        """Return the names in a file name, each as the students who have it."""
        text, edges = _joined_tokens(part)

        def find(word: str) -> list[Student] | None:
            return self._names.get(word) if len(word) >= (4 if word.isascii() else 2) else None

        groups = _longest_matches(text, edges, edges, find)
        return [group for at, group in enumerate(groups) if group not in groups[:at]]


def _joined_tokens(part: str) -> tuple[str, set[int]]:
    """Return a file name's words as one text, and the positions where a name can begin or end."""
    text, edges = "", {0}
    stem = re.sub(r"\.\w+$", "", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", part))
    for word in _words(_without_accents(stem)):
        for token in _TOKEN.findall(word):
            text += token
            edges.add(len(text))
    return text, edges


def _longest_matches[T](
    text: str, starts: set[int], ends: set[int], find: Callable[[str], T | None]
) -> list[T]:
    """Look up the pieces of a text between given positions, except those inside a longer match."""
    found, covered = [], 0
    for start in sorted(starts):
        for end in range(min(len(text), start + _NAME_MAX), max(start, covered), -1):
            if end in ends and (match := find(text[start:end])):
                found.append(match)
                covered = end
                break
    return found


@lru_cache(maxsize=8192)
def _words(name: str) -> tuple[str, ...]:
    """Split a name into lowercase words. Combining marks are part of a word in many scripts."""
    text = unicodedata.normalize("NFKC", name).casefold()
    text = re.sub("['\u2019\u02bc`\u200c\u200d]", "", text)
    return tuple("".join(c if unicodedata.category(c)[0] in "LMN" else " " for c in text).split())


def _without_accents(name: str) -> str:
    return re.sub("[\u0300-\u036f]", "", unicodedata.normalize("NFKD", name.casefold()))


def _ascii_only(name: str) -> str:
    return unicodedata.normalize("NFC", name).encode("ascii", "ignore").decode()


_FOLDS: tuple[Callable[[str], str], ...] = (str, _without_accents, _ascii_only)


def is_same_person(one: str, other: str) -> bool:
    """Return whether two names differ at most in their order, case, accents and punctuation."""
    return _same_name(_words(_without_accents(one)), _words(_without_accents(other)))


def may_be_renamed(one: str, other: str) -> bool:
    """Return whether two names may be one person's, such as before and after a marriage."""
    shared = {*_words(_without_accents(one))} & {*_words(_without_accents(other))}
    return bool(shared) or is_same_person(one, other)


def has_name(student: Student) -> bool:
    """Return whether a student has a name that a spreadsheet hasn't turned into question marks."""
    return bool(_words(student.name)) and "?" not in student.name


def _letters(words: tuple[str, ...]) -> str:
    """Return what all orders of a name's words have in common."""
    return "".join(sorted("".join(words)))


def _same_name(one: tuple[str, ...], other: tuple[str, ...]) -> bool:
    """Return whether the words of either name, in some order, spell the other."""
    first, second = "".join(one), "".join(other)
    if not first or len(first) != len(second):
        return False
    return _words_spell_text(one, second) or _words_spell_text(other, first)


def _words_spell_text(words: tuple[str, ...], text: str) -> bool:
    """Return whether the words, concatenated in some order, form the start of `text`."""
    return not words or any(
        _words_spell_text(words[:at] + words[at + 1 :], text[len(word) :])
        for at, word in enumerate(words)
        if text.startswith(word) and word not in words[:at]
    )
