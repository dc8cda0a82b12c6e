"""Match each submitted exercise sheet to a student, and flag what the instructor has to decide.

A file's sender is the student whose folder it is in, or else the uploader that its path names
(`uploaders.py`). Its owner is the student for whom the sheet was generated, according to the seed
or ID in the notebook. The sender gets the grade; the owner gets it only if there is no sender.
A grade is final only if it is for the last thing that the sender handed in (`attempts.py`).
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from redislab.i18n import tr_noop
from redislab.sheets.catalog import find_sheet
from redislab.sheets.handout import stamps
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import PRACTICE_PREFIX, SAMPLE, accepted_seeds, normalize_id, seed_of
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.attempts import (
    is_among,
    is_replaced,
    later_attempt,
    with_downloads,
)
from redislab.sheets.submissions.file_names import UNASSIGNED, folder_id, safe_filename
from redislab.sheets.submissions.overrides import NO_STUDENT, Overrides
from redislab.sheets.submissions.records import Flag, Hold, SubmissionBatch, Task
from redislab.sheets.submissions.submission import Submission
from redislab.sheets.submissions.uploaders import (
    Attempt,
    Directory,
    Evidence,
    Sender,
    has_name,
    is_receipt,
    is_same_person,
    may_be_renamed,
)

VERSIONS_MAX = 10
"""The maximum number of versions of one sheet that are graded for a student."""


def match_files(
    files: Sequence[File],
    key: str,
    students: Sequence[Student] = (),
    *,
    sheet: str,
    platform: str = "",
    edition: int | None = None,
    class_edition: int | None = None,
    overrides: Overrides | None = None,
    own: OwnSheet | None = None,
    dropped: Sequence[File] = (),
) -> SubmissionBatch:
    """Match the files that were handed in for a sheet to students.

    Args:
        files: The files, after `with_known_sheet`.
        key: The course key.
        students: The class. By default, everyone who is named on a sheet.
        sheet: The name of the sheet.
        platform: The platform that exported the class list.
        edition: The edition to grade every notebook as; None grades each as the one it names.
        class_edition: The edition that was handed out, if that is on record.
        overrides: The instructor's overrides, which may assign files to students.
        own: The instructor's own sheet, if `sheet` is that.
        dropped: The files that the instructor has dropped.

    Raises:
        ValueError: There is no such edition, or an override does not name exactly one file.
    """
    name = own.name if own else ""
    directory = Directory(students, platform, name)
    senders = _senders(files, directory)
    dropped_sheets = _senders([file for file in dropped if file.work], directory)
    is_listed = bool(students)
    if not is_listed:
        students = _named_in(files)
        directory = Directory(students, own_sheet=name)
    batch = SubmissionBatch(sheet, edition or find_sheet(sheet, own).edition, own, list(students))
    batch.files = {file.name: file for file in files}
    assigned = overrides.assignments(files, batch, dropped) if overrides else {}
    matcher = _Matcher(batch, key, directory, edition)
    matcher.add(zip(files, senders, strict=True), assigned)
    matcher.finish(edition or class_edition, [each.attempt for each in dropped_sheets])
    if not is_listed:
        named = {x.student for x in batch.tasks} | {x.student for x in batch.flags}
        batch.students = sorted(named, key=lambda each: normalize_id(each.id))
    return batch


def _senders(files: Sequence[File], directory: Directory) -> list[Sender]:
    senders = directory.senders([x.parts for x in files], [x.source for x in files])
    return with_downloads(files, senders)


def _named_in(files: Sequence[File]) -> list[Student]:
    """Return the students on the sheets, and those whom only a folder names."""
    ids = sorted({file.work.student for file in files if file.work and file.work.student})
    folders = {file.folder.partition(" ")[0] for file in files if file.filed_under is not None}
    folders -= {"", UNASSIGNED, *(folder_id(Student(each)) for each in ids)}
    return list({normalize_id(each): Student(each) for each in [*sorted(folders), *ids]}.values())


def full_name(student: Student) -> str:
    """Return a student's ID and name, for messages."""
    return f"{student.id} {student.name}".strip()


def _usual_edition(stated: Counter[int], newest: int) -> int:
    """Return the edition that most students have, given how many students have each.

    A student can edit that number, so one alone proves nothing, and `make` hands out the newest.
    """
    usual = max(stated, key=lambda each: (stated[each], each), default=newest)
    return usual if stated[usual] > 1 else newest


def with_known_sheet(file: File, edition: int | None, own: OwnSheet | None) -> File:
    """Give the sheet its canonical name, or mark the file unreadable if there is no such sheet."""
    if file.work is None:
        return file
    try:
        sheet = find_sheet(file.work.sheet, own)
        if edition is None:
            sheet.questions(file.work.edition)
    except ValueError as problem:
        reason = str(problem)
        if file.work.stamp and (own is None or own.name != file.work.sheet):
            reason = f"it is your sheet {file.work.sheet[:40]!r}: name its notebook with --sheet"
        return replace(file, work=None, reason=reason, lost=True)
    return replace(file, work=replace(file.work, sheet=sheet.name))


@dataclass(frozen=True)
class _Upload:
    """A file and the evidence for whose it is.

    Attributes:
        named: The student whose ID is on the sheet.
        seeded: The student whose seed is on the sheet.
        assigned: Whether the instructor has decided that it counts for its sender.
    """

    file: File
    sender: Sender
    named: Student | None = None
    seeded: Student | None = None
    assigned: bool = False

    @property
    def work(self) -> Submission:
        """The sheet of a readable file."""
        assert self.file.work is not None
        return self.file.work

    @property
    def owner(self) -> Student | None:
        """The student whom the sheet was made for, by its seed or else by the ID in it."""
        return self.seeded or self.named

    @property
    def student(self) -> Student | None:
        """The student whom the file counts for, unless there is a doubt."""
        if self.sender.evidence >= Evidence.NAME:
            return self.sender.students[0]
        return self.named or self.seeded

    def is_for(self, student: Student) -> bool:
        """Return whether the sheet was made for the student, as far as it shows."""
        if self.work.seed:
            return self.seeded == student
        return self.named == student or not self.work.student

    def given_to(self, student: Student, *, assigned: bool) -> _Upload:
        """Return the upload with this sender, whatever its path says."""
        sender = Sender(Evidence.ACCOUNT, (student,), attempt=self.sender.attempt)
        return replace(self, sender=sender, assigned=assigned)


def _without_repeats(uploads: Iterable[_Upload]) -> list[_Upload]:
    """Keep the most telling way in which a student's file came. Another sender's is a copy."""

    def rank(upload: _Upload) -> tuple[bool, int, int, int, str]:
        sender, path = upload.sender, upload.file.path
        number = sender.attempt.number if sender.attempt else 0
        return not sender.account, -number, -sender.evidence, len(path), path + upload.file.name

    groups: dict[object, dict[object, _Upload]] = defaultdict(dict)
    for upload in sorted(uploads, key=lambda each: (not each.assigned, rank(each))):
        file, sender = upload.file, upload.sender
        who = upload.student or sender.students
        if sender.evidence is Evidence.OUTSIDER or sender.is_disputed:
            who = sender.students
        # Only its name tells one file that wasn't read from another.
        kept = groups[file.digest or (file.reason, file.parts[-1]), who]
        if not kept or (sender.account and not any(each.assigned for each in kept.values())):
            kept.setdefault((sender.account, sender.attempt and sender.attempt.name), upload)
    found = [upload for kept in groups.values() for upload in kept.values()]
    return sorted(found, key=lambda each: (each.file.parts, each.file.version))


def _without_receipts(uploads: Sequence[_Upload]) -> Iterator[_Upload]:
    """Leave out Blackboard's receipts, unless one is all that its attempt ever had."""
    receipts = {x.file.key for x in uploads if not x.file.work and is_receipt(x.file.parts)}
    with_files = {each.sender.attempt for each in uploads if each.file.key not in receipts}
    for upload in uploads:
        if upload.file.key not in receipts:
            yield upload
        elif not upload.file.lists_files and upload.sender.attempt not in with_files:
            yield replace(upload, file=replace(upload.file, reason="its attempt has no file"))


class _Matcher:
    """Fills a `SubmissionBatch`."""

    def __init__(
        self, batch: SubmissionBatch, key: str, directory: Directory, edition: int | None
    ) -> None:
        self.batch, self.key, self.directory, self.edition = batch, key, directory, edition
        self.students = batch.students
        self.folders = {folder_id(each).casefold(): each for each in self.students}
        self.uploads: list[_Upload] = []
        self.all_uploads: list[_Upload] = []  # also those without this sheet
        self.unverified: set[str] = set()
        self.attempts: dict[str, list[Attempt | None]] = {}  # each account's readable sheets
        self.on_time: set[tuple[str, str]] = set()  # accounts, with a file that wasn't late
        self.seeds: dict[str, dict[str, Student]] = {}

    def add(self, files: Iterable[tuple[File, Sender]], assigned: dict[object, str]) -> None:
        """Record all files, given those that the overrides assign."""
        uploads = [self._upload(file, sender) for file, sender in files]
        self.batch.error = self._class_wide_error(uploads, assigned)
        for upload in uploads:
            if (attempt := upload.sender.attempt) and not attempt.is_late:
                self.on_time.add((attempt.account, upload.file.digest))
            if not upload.file.stored and upload.student and not self._doubt(upload):
                self.batch.filing[upload.file.key] = upload.student
        placed = []
        for upload in _without_receipts(uploads):
            if upload.file.key in assigned:
                placed.append(self._as_assigned(upload, assigned[upload.file.key]))
            else:
                placed.append(self._as_filed(upload))
        uploads = self.all_uploads = _without_repeats(filter(None, placed))
        for upload in uploads:
            if upload.file.work and upload.sender.account:
                self.attempts.setdefault(upload.sender.account, []).append(upload.sender.attempt)
        for upload in uploads:
            file, sender = upload.file, upload.sender
            if file.work is None:
                self._add_without_sheet(file, sender)
            elif file.work.sheet == self.batch.sheet:
                self.uploads.append(upload)
            else:
                students = sender.students or tuple(filter(None, [upload.owner]))
                if len(students) != 1:
                    self.batch.unmatched.append(file.name)
                reason = f"it is sheet {file.work.sheet}, not sheet {self.batch.sheet}"
                self._skip(file, students, reason)

    def _upload(self, file: File, sender: Sender) -> _Upload:
        if (work := file.work) is None:
            return _Upload(file, sender)
        if work.sheet not in self.seeds:
            self.seeds[work.sheet] = {
                seed: student
                for student in self.students
                for seed in accepted_seeds(self.key, work.sheet, student.id)
            }
        named = self.directory.by_id(work.student) if work.student else None
        seeded = self.seeds[work.sheet].get(work.seed)
        if seeded and sender.name and may_be_renamed(sender.name, seeded.name):
            sender = replace(sender, evidence=Evidence.NONE, students=(seeded,))
        return _Upload(file, sender, named, seeded)

    def _as_assigned(self, upload: _Upload, student_id: str) -> _Upload | None:
        """Return an upload for the student that the overrides name, or set it aside."""
        file, sender = upload.file, upload.sender
        if student_id == NO_STUDENT:
            self.batch.strays[file.name] = "the overrides assign it to nobody in the class"
            return None
        student = self.directory.by_id(student_id) or Student(student_id)
        if file.work and sender.evidence >= Evidence.NAME and sender.students != (student,):
            text = f"the overrides assign their file {file.name} to {full_name(student)}"
            self._flag(sender.students[0], text, "never")
        return upload.given_to(student, assigned=True)

    def _as_filed(self, upload: _Upload) -> _Upload | None:
        """Return an upload for the student whose folder it is in, or set it aside."""
        file, sender, directory = upload.file, upload.sender, self.directory
        word, _, name = file.folder.partition(" ")
        student = self.folders.get(word.casefold()) or (word and directory.by_id(word))
        if not student and len(namesakes := directory.by_name(file.folder)) == 1:
            student, name = namesakes[0], ""
        if file.folder == UNASSIGNED and file.is_placed:
            self.batch.unmatched.append(file.name)
            self._skip(file, (), "it was moved there")
        elif file.folder == UNASSIGNED or not (student or (word and file.filed_under)):
            return upload
        elif not student:
            self._add_without_student(file, directory.by_alias(word), name)
        elif name and has_name(student) and not may_be_renamed(name, student.name):
            # The overrides may be from that other term too, so their points settle nothing.
            reason = (
                f"{student.id} is now {student.name}. If that is the same person, rename the"
                " folder. For a new term, start in a new folder"
            )
            self._skip(file, [student], reason, "even if decided")
        elif file.is_placed or file.old_grade:
            return upload.given_to(student, assigned=upload.owner in {None, student})
        elif name and has_name(student) and not is_same_person(name, student.name):
            return upload.given_to(student, assigned=False)  # its path may have the former name
        elif sender.evidence >= Evidence.NAME and sender.students != (student,):
            students = (student, *sender.students)
            return replace(upload, sender=Sender(students=students, is_disputed=True))
        elif sender.evidence is Evidence.NONE and upload.student != student:
            return upload.given_to(student, assigned=False)
        else:
            return upload
        return None

    def _add_without_student(self, file: File, alias: Student | None, name: str) -> None:
        """Set aside a file whose folder has an ID that isn't in the class list."""
        students = (alias,) if alias else self.directory.by_name(name)
        if students or file.is_placed:
            self.batch.unmatched.append(file.name)
            self._skip(file, students, "its folder's ID is not in the class list: rename it")
        else:
            self._skip(file, (), f"{file.folder} is no longer in the class list")

    def _add_without_sheet(self, file: File, sender: Sender) -> None:
        """Record a file that has no readable sheet, and hold the grades that it may change."""
        hold: Hold = "if missing"
        if file.lost:
            is_old = is_replaced(sender.attempt, self.attempts.get(sender.account, ()))
            is_version = ".ipynb" in file.parts[-1].lower()
            hold = "if not full" if is_version and not is_old else "if zero"
        self._skip(file, sender.students, file.reason, hold)
        # What an account uploaded beside a sheet belongs to whoever gets that sheet.
        if len(sender.students) != 1 and (file.lost or sender.account not in self.attempts):
            self.batch.unmatched.append(file.name)

    def _skip(
        self, file: File, students: Sequence[Student], reason: str, hold: Hold = "if missing"
    ) -> None:
        """Record a file that has no sheet to grade. Its sender gets no automatic zero."""
        self.batch.strays[file.name] = reason
        text = f"{file.name} was not graded: {reason}"
        quiet = hold == "if missing"
        self.batch.flags += [Flag(each, text, hold, quiet, file.name) for each in students]

    def finish(self, class_edition: int | None, dropped: Collection[Attempt | None]) -> None:
        """Match the recorded uploads to students, given the attempts whose sheet was dropped."""
        self.all_uploads = [x for x in self.all_uploads if not is_among(x.sender.attempt, dropped)]
        by_student = self._by_student(self.uploads)
        self.batch.entry.questions(self.edition)
        stated = Counter(
            edition
            for uploads in by_student.values()
            for edition in {each.work.edition for each in uploads}
            if edition
        )
        self.batch.edition = class_edition or _usual_edition(stated, self.batch.entry.edition)
        for student, own in by_student.items():
            self._list_unnamed_versions(student, own)
            self._add_tasks(student, self._from_one_account(student, own))
        if self.unverified:
            self.batch.warnings.append(
                "These students were matched only by the ID on their sheet, because the uploader"
                f" could not be checked against a class list: {', '.join(sorted(self.unverified))}."
            )
        graded = {task.name for task in self.batch.tasks}
        self.batch.strays = {x: y for x, y in sorted(self.batch.strays.items()) if x not in graded}
        self.batch.unmatched = sorted(set(self.batch.unmatched))

    def _class_wide_error(self, every: list[_Upload], assigned: Collection[object]) -> str:
        """Explain why the new files would give the whole class wrong grades, if they would."""
        sheet = self.batch.sheet
        given = [each for each in every if not each.file.stored] or every
        given = [x for x in given if x.file.work and not x.file.is_placed]
        uploads = [each for each in given if each.work.sheet == sheet]
        # All that is new in a later download may be a few students' wrong sheets.
        senders = {each.sender.account for each in given}
        known = {each.sender.account for each in every if each.file.stored}
        is_few = "" not in senders and 2 * len(senders) <= len(known - {""}) + 1
        if any(not each.file.stored for each in given) and not uploads and not is_few:
            found = ", ".join(sorted({each.work.sheet for each in given}))
            return f"no notebook is sheet {sheet}; the hand-ins have sheet {found}"
        checked = [
            u for u in uploads if u.work.seed not in {"", SAMPLE} and u.file.key not in assigned
        ]
        checked = [u for u in checked if not u.work.seed.startswith(PRACTICE_PREFIX)]
        matching = sum(each.seeded is not None for each in checked)
        ids_with_valid_seed = [
            work.student
            for work in (each.work for each in checked if each.seeded is None)
            if work.seed == seed_of(self.key, sheet, work.student)
        ]
        aliases = [each for each in ids_with_valid_seed if self.directory.by_alias(each)]
        if len(aliases) > matching or (ids_with_valid_seed and not matching):
            return (
                f"the sheets were made for IDs such as {(aliases or ids_with_valid_seed)[0]!r}, but"
                f" the class list has IDs such as {self.students[0].id!r}. Use the class list, the"
                " --id-column and the --encoding that you made the sheets with. Nothing was graded."
            )
        if checked and not matching:
            return (
                f"no notebook of sheet {sheet} was made with this course key. Use --key to name the"
                " course.key that you made the sheets with. Nothing was graded."
            )
        return ""

    def _by_student(self, uploads: list[_Upload]) -> dict[Student, list[_Upload]]:
        """Group the uploads by who sent them, and set aside those where that is unknown."""
        owners: dict[str, set[Student]] = defaultdict(set)
        for upload in uploads:
            if upload.owner is not None and upload.sender.account:
                owners[upload.sender.account].add(upload.owner)
        found: dict[Student, list[_Upload]] = defaultdict(list)
        for upload in uploads:
            sender, doubt = upload.sender, self._doubt(upload)
            if not doubt and sender.evidence < Evidence.NAME and len(owners[sender.account]) > 1:
                doubt = f"{sender.label} uploaded the sheets of several students"
            if upload.student and not doubt:
                found[upload.student].append(upload)
            else:
                self._unmatched(upload, doubt)
        return found

    def _doubt(self, upload: _Upload) -> str:
        """Return why a file, taken alone, doesn't count for its `student`, or ""."""
        sender, work = upload.sender, upload.file.work
        if sender.evidence >= Evidence.NAME:
            return ""
        if sender.evidence is Evidence.OUTSIDER:
            return f"its uploader, {sender.label}, is not in the class list"
        if sender.is_disputed:
            return f"its path names {' and '.join(map(full_name, sender.students))}"
        if sender.students and upload.student not in sender.students:
            return f"{sender.label} could be any of several students"
        if upload.student is None and work and work.student:
            return f"the class list has no student {work.student!r}"
        return "" if upload.student else "neither the notebook nor its file name says whose it is"

    def _list_unnamed_versions(self, student: Student, uploads: list[_Upload]) -> None:
        """List each of several versions that may be the copy of anyone who has no file."""
        for upload in uploads if len(uploads) > 1 else ():
            is_named = upload.sender.students or safe_filename(student.id) in upload.file.path
            if not is_named and not upload.sender.account:
                self.batch.unmatched.append(upload.file.name)

    def _unmatched(self, upload: _Upload, reason: str) -> None:
        """Set aside a sheet, and flag it for every student that it may belong to."""
        file, owner = upload.file, upload.owner
        self.batch.strays[file.name] = reason + (
            f"; it is the sheet of {full_name(owner)}" if owner else ""
        )
        students = list(dict.fromkeys(filter(None, (owner, *upload.sender.students))))
        for student in students:
            subject = "their sheet" if student == owner else "the file"
            text = f"conflict: {subject} {file.name} was not graded, because {reason}"
            self.batch.flags.append(Flag(student, text, "if missing", file=file.name))
        self.batch.unmatched.append(file.name)

    def _from_one_account(self, student: Student, uploads: list[_Upload]) -> list[_Upload]:
        """Keep the uploads of the one account that is the student's, if that can be decided."""
        ranks: dict[str, tuple[Evidence, bool]] = {}
        for upload in uploads:
            if account := upload.sender.account:
                rank = (upload.sender.evidence, upload.is_for(student))
                ranks[account] = max(rank, ranks.get(account, rank))
        best = [account for account, rank in ranks.items() if rank == max(ranks.values())]
        is_clear = len(best) == 1 or all(ranks[each][0] is Evidence.ACCOUNT for each in best)
        labels = " and ".join(sorted({u.sender.label for u in uploads if u.sender.account}))
        accepted = []
        for upload in uploads:
            if not upload.sender.account or (is_clear and upload.sender.account in best):
                accepted.append(upload)
            else:
                self._unmatched(upload, f"{labels} each handed in as {student.id}")
        return accepted

    def _add_tasks(self, student: Student, uploads: list[_Upload]) -> None:
        """Queue a student's versions. Someone else's sheet is graded only if they have no other."""
        own = [each for each in uploads if each.assigned or each.is_for(student)]
        attempts = [each.sender.attempt for each in own or uploads]
        for upload in uploads:
            name = upload.file.name
            notes = []
            if upload not in own:
                problem = self._report_foreign(student, upload)
                if own:
                    self.batch.strays[name] = f"it {problem}, and {student.id} has their own sheet"
                    self._flag(student, f"conflict: {name} {problem}", "if zero")
                    continue
                text = f"conflict: {name} {problem}"
                self._flag(student, text, "always")
                notes.append(
                    tr_noop(
                        "This sheet was not made for this student. It was graded with the student's"
                        " own numbers."
                    )
                )
            if len(own or uploads) > VERSIONS_MAX:
                reason = f"{student.id} handed in more than {VERSIONS_MAX} versions of this sheet"
                self.batch.strays[name] = reason
                self._flag(student, reason, "always")
                continue
            work = replace(upload.work, edition=self._edition_of(student, upload))
            seed = self._seed_for(student, upload)
            replaced = is_replaced(attempt := upload.sender.attempt, attempts)
            is_late = attempt and (attempt.account, upload.file.digest) not in self.on_time
            if is_late and not replaced:
                self.batch.late[student] = "late"
            task = Task(work, student, seed, tuple(notes), name, upload.assigned, replaced)
            self.batch.tasks.append(replace(task, own=self.batch.own, digest=upload.file.digest))
            questions = None if upload.file.old_grade else self.batch.own
            if questions and not stamps.is_genuine(work.stamp, questions, self.key):
                text = f"{name} doesn't say which version of the questions it was handed out with"
                self.batch.flags.append(Flag(student, text, "if not full", quiet=True))
            if upload.file.solutions:
                text = f"{name} is the instructor's edition, with solutions"
                self._flag(student, text, "always")
            if upload.sender.name and upload.sender.students:
                text = f"the uploader of {name} has another name, {upload.sender.name}"
                self._flag(student, text, "never")
            elif upload.sender.account and upload.sender.evidence is Evidence.NONE:
                self.unverified.add(student.id)
        self._hold_for_later_attempts(student, attempts)

    def _hold_for_later_attempts(self, student: Student, graded: list[Attempt | None]) -> None:
        """Hold a grade for each ungraded file that may have come after the graded ones."""
        batch = self.batch
        for upload in self.all_uploads:
            name, attempt = upload.file.name, upload.sender.attempt
            if attempt and name in batch.strays and (later := later_attempt(attempt, graded)):
                text = (
                    f"{name} {later}, and was not graded: {batch.strays[name]}. Drop it if the"
                    " earlier notebook counts"
                )
                batch.flags = [x for x in batch.flags if (x.student, x.file) != (student, name)]
                batch.flags.append(Flag(student, text, "always", file=name))

    def _seed_for(self, student: Student, upload: _Upload) -> str:
        """Return the student's own seed. Their sheet tells which, if their ID has or had two."""
        work = upload.work
        is_genuine = work.seed != SAMPLE and work.seed == seed_of(
            self.key, work.sheet, work.student
        )
        if upload.seeded == student or (upload.assigned and upload.owner is None and is_genuine):
            return work.seed
        made_for = upload.work.student if upload.named == student else student.id
        return seed_of(self.key, upload.work.sheet, made_for)

    def _report_foreign(self, student: Student, upload: _Upload) -> str:
        """Describe a sheet that was not made for its sender, and flag it for its owner."""
        owner, work = upload.owner, upload.work
        if owner is not None and owner != student:
            text = f"conflict: {full_name(student)} handed in their sheet as {upload.file.name}"
            self._flag(owner, text, "if missing")
            return f"is the sheet of {full_name(owner)}"
        if work.seed == SAMPLE:
            return "is the sample sheet"
        if owner is None and work.student:
            return f"was made for {work.student!r}, who is not in the class list"
        return "has a seed that does not come from this course key"

    def _edition_of(self, student: Student, upload: _Upload) -> int:
        """Return the edition to grade an upload as, and hold it unless it is the class's."""
        usual, stated = self.batch.edition, upload.work.edition
        used = self.edition or stated or usual
        if stated not in {None, usual}:
            text = (
                f"the notebook names edition {stated}, not {usual}, and was graded as {used}. If"
                f" you handed out edition {stated}, grade with --edition {stated}"
            )
            self._flag(student, text, "always")
        return used

    def _flag(self, student: Student, text: str, hold: Hold) -> None:
        """Report an issue with a student's upload to the instructor."""
        self.batch.flags.append(Flag(student, text, hold))
