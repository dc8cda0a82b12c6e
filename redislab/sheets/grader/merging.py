"""Bring an assistant's hand-ins and decisions into a course, without changing any of its own.

A course notes the checksum of each decision that it has ever had, and a merge brings only the
others. So a copy of the course doubles nothing, and doesn't bring back what was taken back since.
"""

import hashlib
import json
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import count, groupby
from pathlib import Path

from redislab.sheets.course import privacy
from redislab.sheets.course.course_key import KEY_FILE, key_fingerprint
from redislab.sheets.course.settings import FOLDER, HAND_INS, Settings
from redislab.sheets.grader import words
from redislab.sheets.grader.grades import as_text, to_csv
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.file_names import safe_name
from redislab.sheets.submissions.hand_ins import HandIns, is_same_hand_in, place_of
from redislab.sheets.submissions.override_file import COLUMNS
from redislab.sheets.submissions.overrides import Override, files_of

_HANDOUT = ("edition", "id_column", "name_column", "seconds")


def other_course(source: Path, home: Path) -> HandIns | None:
    """Return the hand-ins of `source`, if that is another course's folder or its `hand-ins`."""
    for root in (source / HAND_INS, source):
        is_course = any(root.glob("sheet-*/*/*.about")) or any(root.glob(f"{FOLDER}/sheet-*.json"))
        if is_course and root.resolve() != (home / HAND_INS).resolve():
            return HandIns(root.parent, root.name)
    return None


def note_decisions(settings: Settings, rows: Sequence[Override], files: Iterable[File]) -> None:
    """Note the overrides and the moved files that a course has now."""
    settings.note_seen([*_row_ids(rows), *(_place_id(file) for file in files if file.is_placed)])


class Merge:
    """The merge of another course into ours.

    Args:
        ours: Our hand-ins.
        settings: Our settings.
        theirs: The other course's hand-ins.
        separator: The cell separator of new tables.

    Attributes:
        settings: The other course's settings.
        warnings: Where the two courses still differ.

    Raises:
        ValueError: The other course has another key, or a file that counts for nobody.
    """

    def __init__(self, ours: HandIns, settings: Settings, theirs: HandIns, separator: str) -> None:
        self._ours, self._our_settings, self._separator = ours, settings, separator
        self._theirs, self.settings = theirs, Settings(theirs.home, settings.key_id)
        self.warnings: list[str] = []
        keys = [path.read_text("utf-8-sig", "replace") for path in theirs.home.glob("*.key")]
        is_ours = settings.key_id in (key_fingerprint(key.strip()) for key in keys)
        if (theirs.home / KEY_FILE).exists() and not is_ours:
            raise ValueError(f"nothing was merged, because {theirs.home} has another course key")
        for path, place in theirs.misplaced([*theirs.folders().values()]):
            raise ValueError(f"nothing was merged, because {path} belongs in {place}")
        self._files = {sheet: theirs.read(sheet) for sheet in theirs.folders()}
        self._they_had = self.settings.seen()
        self._we_had: set[str] = set()

    def run(
        self, our_rows: Sequence[Override], rows: Sequence[Override], encoding: str | None
    ) -> Iterator[str]:
        """Merge, given both courses' overrides, and yield a line for each thing that was new."""
        their_encoding = self.settings.read().get("encoding") or encoding
        tables = [
            (words.WordsTable(self._ours.home / name, encoding), theirs)
            for name in map(words.file_name, self._files)
            if (theirs := words.WordsTable(self._theirs.home / name, their_encoding)).paths
        ]
        stored = {sheet: self._ours.read(sheet) for sheet in self._files}
        note_decisions(self._our_settings, our_rows, (x for each in stored.values() for x in each))
        self._we_had = self._our_settings.seen()
        for sheet in self.settings.sheets():
            values = {x: value for x, value in self.settings.read(sheet).items() if x in _HANDOUT}
            self._our_settings.update(sheet, **values | self._our_settings.read(sheet))
        for sheet, files in self._files.items():
            named = [*_named_files([x for x in our_rows if x.sheet == sheet], stored[sheet])]
            yield from self._merge_files(sheet, stored[sheet], files, named)
        yield from self._merge_overrides(our_rows, rows)
        for ours, theirs in tables:
            yield from self._merge_words(ours, theirs)

    def _merge_files(
        self, sheet: str, ours: list[File], theirs: list[File], named: list[tuple[Override, File]]
    ) -> Iterator[str]:
        self._ours.make_folders(sheet)
        added, moved, refused = 0, 0, set()
        namesakes: dict[str, list[File]] = {}
        for file in ours:
            namesakes.setdefault(Path(file.stored).name, []).append(file)
        for file in {each.stored: each for each in theirs}.values():
            source, target = self._theirs.path_of(file), self._ours.path_of(file)
            twins = [x for x in namesakes.get(source.name, ()) if is_same_hand_in(x, file)]
            twin = next((x for x in twins if self._ours.path_of(x) == target), twins and twins[0])
            is_news = file.is_placed and _place_id(file) not in self._we_had
            kept = [
                f"{row.label} names {x.stored}, which is {source} in theirs"
                for row, x in named
                if file.is_placed and is_same_hand_in(x, file) and place_of(x) != place_of(file)
            ]
            if kept and (is_news or not twin):
                self._differs(kept[0])
                refused.add(file.stored)  # so it is still news when the row is gone
            elif not twin:
                if is_news or not file.is_placed or file.filed_under is not None:
                    added += self._copy(file)
            elif place_of(twin) == place_of(file):
                if twin.digest != file.digest:
                    self._differs(f"{twin.stored} differs from {source}")
            elif is_news and not twin.is_placed:
                target.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                self._ours.path_of(twin).replace(target)
                moved += 1
            elif is_news or (twin.is_placed and _place_id(twin) in self._they_had):
                self._differs(f"{twin.stored} is {source} in theirs")
        self._ours.copy_origins(sheet, self._theirs)
        placed = [file for file in theirs if file.is_placed and file.stored not in refused]
        self._our_settings.note_seen(map(_place_id, placed))
        if added or moved:
            yield f"files of sheet {sheet}: {added} new, {moved} moved or dropped"

    def _copy(self, file: File) -> bool:
        source, target = self._theirs.path_of(file), self._ours.path_of(file)
        while not source.exists(follow_symlinks=False):  # the path leads through a zip file
            source, target = source.parent, target.parent
        if source.is_symlink() or not source.is_file():
            self.warnings.append(f"{source} was not merged: {file.reason or 'it is a link'}.")
        elif not target.exists():
            privacy.replace_file(target, source.read_bytes())
            return True
        elif target.read_bytes() != source.read_bytes():
            self._differs(f"{target} differs from {source}")
        return False

    def _merge_overrides(self, ours: Sequence[Override], rows: Sequence[Override]) -> Iterator[str]:
        ids = _row_ids(rows)
        for row, each in zip(ours, _row_ids(ours), strict=True):
            if each in self._they_had and each not in ids:
                text = f"still counts here, but {self._theirs.home} has changed or removed it"
                self.warnings.append(row.about(f"{text}. If you agree, delete that row"))
        new = [row for row, each in zip(rows, ids, strict=True) if each not in self._we_had]
        # A table for each of theirs, so that a penalty which is in two of them is noticed.
        for _, table in groupby(new, lambda row: row.path):
            stem = f"overrides-from-{safe_name(self._theirs.home.resolve().name)}"
            paths = (self._ours.home / f"{stem}-{number}.csv" for number in count(1))
            path = next(each for each in paths if not any(each.parent.glob(f"{each.stem}.*")))
            lines = [COLUMNS, *map(_cells, table)]
            _write(path, to_csv(lines, self._separator).encode("utf-8-sig"))
            yield f"overrides: {len(lines) - 1} new, in {path}"
        self._our_settings.note_seen(ids)

    def _merge_words(self, ours: words.WordsTable, theirs: words.WordsTable) -> Iterator[str]:
        new, ids = {}, []
        for text_id, given in theirs.given.items():
            ids.append(_checksum(text_id, given.points, given.reason))
            if (own := ours.given.get(text_id)) is None and ids[-1] not in self._we_had:
                new[text_id] = given
            elif own and own.points != given.points:
                self._differs(
                    f"row {own.row} of {own.table.path} gives {own.points:g} points, but row"
                    f" {given.row} of {given.table.path} gives {given.points:g}"
                )
        if new:
            _write(ours.path, ours.with_points(new, self._separator))
            yield f"points for answers in words: {len(new)} new, in {ours.path}"
        self._our_settings.note_seen(ids)

    def _differs(self, text: str) -> None:
        self.warnings.append(f"The merge left yours as it is: {text}.")


def _named_files(rows: Sequence[Override], files: list[File]) -> Iterator[tuple[Override, File]]:
    for row in (each for each in rows if each.file):
        with suppress(ValueError):  # grading refuses a row that names several files
            yield from ((row, file) for file in files_of(row, files))


def _write(path: Path, data: bytes) -> None:
    privacy.require_ignored([path])
    privacy.write_private(path, data)


def _cells(row: Override) -> list[object]:
    file = "/".join(row.file) + (row.version and f" #{row.version}")
    student, sheet, question, file, reason = map(
        as_text, (row.student, row.sheet, row.question, file, row.reason)
    )
    return [student, sheet, question, row.points, file, reason, row.add]


def _row_ids(rows: Sequence[Override]) -> list[str]:
    """Return a checksum for each row. A table may have the same penalty twice, on purpose."""
    repeats, ids = Counter[tuple[Path, str]](), []
    for row in rows:
        texts = (" ".join(each.split()) for each in (row.question, *row.file, row.reason))
        content = _checksum(
            normalize_id(row.student), row.sheet, row.points, row.add, row.version, *texts
        )
        repeats[row.path, content] += 1
        ids.append(_checksum(content, repeats[row.path, content]))
    return ids


def _place_id(file: File) -> str:
    _, sheet, *_, name = file.stored.split("/")
    return _checksum(sheet, name, file.version, file.filed_under, place_of(file))


def _checksum(*content: object) -> str:
    return hashlib.sha256(json.dumps(content).encode()).hexdigest()[:12]
