"""Match each submitted exercise sheet to a student, and flag what the instructor has to decide.

A file can identify a student in two ways. Its sender is the uploader, according to the file name
that the learning platform assigned (`uploaders.py`). Its owner is the student for whom the sheet
was generated, according to the seed or ID in the notebook. The sender gets the grade; the owner
gets it only if the file name does not identify the sender. Nothing depends on file times or file
order.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from redislab.i18n import tr_noop
from redislab.sheets.catalog import find_sheet
from redislab.sheets.handout import stamps
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import PRACTICE_PREFIX, SAMPLE, accepted_seeds, normalize_id, seed_of
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Flag, Hold, SubmissionBatch, Task
from redislab.sheets.submissions.repeats import Owners, without_repeats
from redislab.sheets.submissions.submission import Submission
from redislab.sheets.submissions.uploaders import Attempt, Directory, Evidence, Sender, is_replaced

VERSIONS_MAX = 10
"""The maximum number of versions of one sheet that are graded for a student."""

_LONG_ID_DIGITS = 6  # a shorter number in a file name can be anything
_COMMON_WORD_STUDENTS = 3  # a word in the paths of so many is a course or a group, not a person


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
) -> SubmissionBatch:
    """Match the files that were handed in for a sheet to students.

    Args:
        files: The files, after `with_known_sheet`. Their names are unique.
        key: The course key.
        students: The class. By default, everyone who is named on a sheet.
        sheet: The name of the sheet.
        platform: The platform that exported the class list.
        edition: The edition to grade every notebook as; None grades each as the one it names.
        class_edition: The edition that was handed out, if that is on record.
        overrides: The instructor's overrides, which may assign files to students.
        own: The instructor's own sheet, if `sheet` is that.

    Raises:
        ValueError: There is no such edition, or an override does not name exactly one file.
    """
    name = own.name if own else ""
    directory = Directory(students, platform, name)
    senders = directory.senders([x.parts for x in files], [x.source for x in files])
    owners = Owners(students)
    if not students:
        ids = sorted({file.work.student for file in files if file.work and file.work.student})
        students = list({normalize_id(each): Student(each) for each in ids}.values())
        directory = Directory(students, own_sheet=name)
    batch = SubmissionBatch(sheet, edition or find_sheet(sheet, own).edition, own)
    matcher = _Matcher(batch, key, students, directory, owners, edition)
    assigned = overrides.assignments(files, sheet, directory) if overrides else {}
    uploads = without_repeats(zip(files, senders, strict=True), assigned)
    for file, sender in uploads:
        if file.work and sender.account:
            matcher.attempts.setdefault(sender.account, []).append(sender.attempt)
    for file, sender in uploads:
        matcher.add(file, sender, assigned)
    return matcher.finish(edition or class_edition)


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
    """A readable sheet and the evidence for whose it is.

    Attributes:
        named: The student whose ID is on the sheet.
        seeded: The student whose seed is on the sheet.
    """

    file: File
    work: Submission
    sender: Sender
    named: Student | None
    seeded: Student | None
    assigned: bool

    @property
    def owner(self) -> Student | None:
        """The student whom the sheet was made for, by its seed or else by the ID in it."""
        return self.seeded or self.named

    def is_for(self, student: Student) -> bool:
        """Return whether the sheet was made for the student, as far as it shows."""
        if self.work.seed:
            return self.seeded == student
        return self.named == student or not self.work.student


class _Matcher:
    """Builds a `SubmissionBatch` from files that are added one by one."""

    def __init__(
        self,
        batch: SubmissionBatch,
        key: str,
        students: Sequence[Student],
        directory: Directory,
        owners: Owners,
        edition: int | None,
    ) -> None:
        self.batch = batch
        self.key = key
        self.students = students
        self.directory = directory
        self.owners = owners
        self.edition = edition
        self.uploads: list[_Upload] = []
        self.given: list[_Upload] = []  # this run's sheets, whichever they are
        self.unverified: set[str] = set()
        self.attempts: dict[str, list[Attempt | None]] = {}  # each account's readable sheets
        self.seeds: dict[str, dict[str, Student]] = {}

    def add(self, file: File, sender: Sender, assigned: dict[str, Student | None]) -> None:
        """Record a submitted file; `assigned` has the instructor's manual assignments."""
        if file.name in assigned:
            student = assigned[file.name]
            if student is None:
                self.batch.strays[file.name] = "the overrides assign it to nobody in the class"
                return
            self._flag_reassignment(file, sender, student)
            sender = Sender(Evidence.ACCOUNT, (student,))
        is_assigned = file.name in assigned
        upload = (
            self._upload(file, file.work, sender, is_assigned=is_assigned) if file.work else None
        )
        if upload and file.is_given:
            self.given.append(upload)
        if file.owner and not is_assigned and self._has_lost(file, file.owner):
            return
        if upload is None:
            self._add_without_sheet(file, sender)
        elif upload.work.sheet == self.batch.sheet:
            self.uploads.append(upload)
        else:
            students = sender.students or tuple(filter(None, [upload.owner]))
            if len(students) != 1:
                self._flag_unknown_sender(file)
            students += tuple(self._partly_named(file, sender, students))
            reason = f"it is sheet {upload.work.sheet}, not sheet {self.batch.sheet}"
            self._skip(file, students, reason)

    def _upload(
        self, file: File, work: Submission, sender: Sender, *, is_assigned: bool
    ) -> _Upload:
        if work.sheet not in self.seeds:
            self.seeds[work.sheet] = {
                seed: student
                for student in self.students
                for seed in accepted_seeds(self.key, work.sheet, student.id)
            }
        named = self.directory.by_id(work.student) if work.student else None
        return _Upload(
            file, work, sender, named, self.seeds[work.sheet].get(work.seed), is_assigned
        )

    def _has_lost(self, file: File, owner: Student) -> bool:
        """Set a stored file aside if the class list no longer has its student."""
        if self.owners.has_left(owner):
            self.batch.strays[file.name] = f"{full_name(owner)} is no longer in the class list"
        elif successor := self.owners.successor(owner):
            reason = f"it is from {full_name(owner)}, but {owner.id} is now {successor.name}"
            self.batch.strays[file.name] = reason
            self.batch.unmatched.append(file.name)
            # The overrides may be from that other term too, so their points settle nothing.
            text = (
                f"{file.name} was not graded: {reason}. If that is the same person, assign the file"
                " to them. For a new term, start in a new folder"
            )
            self.batch.flags.append(Flag(successor, text, "even if decided"))
        return file.name in self.batch.strays

    def _add_without_sheet(self, file: File, sender: Sender) -> None:
        """Record a file that has no readable sheet, and hold the grades that it may change."""
        hold: Hold = "if missing"
        if file.lost:
            is_old = is_replaced(sender.attempt, self.attempts.get(sender.account, ()))
            is_version = ".ipynb" in file.parts[-1].lower()
            hold = "if not full" if is_version and not is_old else "if zero"
        self._skip(file, sender.students, file.reason, hold)
        self._skip(file, self._partly_named(file, sender, sender.students), file.reason)
        # What an account uploaded beside a sheet belongs to whoever gets that sheet.
        is_extra = sender.account in self.attempts if sender.account else file.is_litter
        if len(sender.students) != 1 and (file.lost or not is_extra):
            self._flag_unknown_sender(file)

    def _partly_named(self, file: File, sender: Sender, known: Sequence[Student]) -> list[Student]:
        """Return who else may have sent a file, unless a platform or the instructor says who."""
        if sender.account or sender.evidence is Evidence.ACCOUNT:
            return []
        return self.directory.partly_named(self._own_parts(file), known)

    def _own_parts(self, file: File) -> list[str]:
        return self.directory.plain([x for x in file.parts if x not in file.shared])

    def _flag_reassignment(self, file: File, sender: Sender, student: Student) -> None:
        if file.work and sender.evidence >= Evidence.NAME and sender.students != (student,):
            text = f"the overrides assign their file {file.name} to {full_name(student)}"
            self.batch.flags.append(Flag(sender.students[0], text))

    def _skip(
        self, file: File, students: Sequence[Student], reason: str, hold: Hold = "if missing"
    ) -> None:
        """Record a file that has no sheet to grade. Its sender gets no automatic zero."""
        self.batch.strays[file.name] = reason
        text = f"{file.name} was not graded: {reason}"
        quiet = hold == "if missing"
        self.batch.flags += [Flag(each, text, hold, quiet) for each in students]

    def _flag_unknown_sender(self, file: File) -> None:
        """Leave a file for the instructor to assign. Until then, nobody gets an automatic zero."""
        self.batch.unmatched.append(file.name)
        text = "an unmatched file may be theirs"
        self.batch.flags.append(Flag(None, text, "if missing", quiet=True))

    def finish(self, class_edition: int | None) -> SubmissionBatch:
        """Match the recorded uploads to students, and return the batch to grade."""
        self.batch.error = self._class_wide_error()
        by_student = self._by_student(self.uploads)
        self.batch.entry.questions(self.edition)
        stated = Counter(
            edition
            for uploads in by_student.values()
            for edition in {each.work.edition for each in uploads}
            if edition
        )
        self.batch.edition = class_edition or _usual_edition(stated, self.batch.entry.edition)
        is_anyone_missing = len(by_student) < len(self.students)
        self._flag_unknown_names(by_student)
        for student, own in by_student.items():
            self._flag_nameless_versions(student, own, is_anyone_missing=is_anyone_missing)
            self._flag_partial_names(student, own, by_student.keys())
            self._add_tasks(student, self._from_one_account(student, own))
        if self.unverified:
            self.batch.warnings.append(
                "These students were matched only by the ID on their sheet, because the uploader"
                f" could not be checked against a class list: {', '.join(sorted(self.unverified))}."
            )
        self.batch.strays = dict(sorted(self.batch.strays.items()))
        self.batch.unmatched = sorted(set(self.batch.unmatched))
        return self.batch

    def _class_wide_error(self) -> str:
        """Explain why this run's files would give the whole class wrong grades, if they would."""
        sheet = self.batch.sheet
        uploads = [each for each in self.given if each.work.sheet == sheet]
        if self.given and not uploads:
            found = ", ".join(sorted({each.work.sheet for each in self.given}))
            return f"no notebook is sheet {sheet}; the hand-ins have sheet {found}"
        checked = [u for u in uploads if u.work.seed not in {"", SAMPLE} and not u.assigned]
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
            sender, student = upload.sender, upload.named or upload.seeded
            if other := self._other_id(upload):
                self._unmatched(upload, f"its path has {other}, which looks like another ID")
            elif sender.evidence >= Evidence.NAME:
                found[sender.students[0]].append(upload)
            elif sender.evidence is Evidence.OUTSIDER:
                self._unmatched(upload, f"its uploader, {sender.label}, is not in the class list")
            elif sender.is_disputed:
                people = " and ".join(map(full_name, sender.students))
                self._unmatched(upload, f"its path names {people}")
            elif sender.students and student not in sender.students:
                self._unmatched(upload, f"{sender.label} could be any of several students")
            elif len(owners[sender.account]) > 1:
                self._unmatched(upload, f"{sender.label} uploaded the sheets of several students")
            elif student is not None:
                found[student].append(upload)
            elif upload.work.student:
                self._unmatched(upload, f"the class list has no student {upload.work.student!r}")
            else:
                self._unmatched(upload, "neither the notebook nor its file name says whose it is")
        return found

    def _other_id(self, upload: _Upload) -> str:
        """Return a number in the path that may be a mistyped ID, or one from another class."""
        sender, own = upload.sender, normalize_id(upload.work.student)
        if sender.account or upload.assigned or len(own) < _LONG_ID_DIGITS:
            return ""
        path = "/".join(self.directory.plain(upload.file.parts))
        for number in map(normalize_id, re.findall(r"\d+", path)):
            is_alike = abs(len(number) - len(own)) <= 1 and number.startswith(own[: len(own) // 2])
            is_explained = any(number == normalize_id(each.id) for each in sender.students)
            if is_alike and number != own and not is_explained:
                return number
        return ""

    def _flag_unknown_names(self, by_student: dict[Student, list[_Upload]]) -> None:
        """Hold a grade if a sheet's path may name somebody who is not in the class list."""
        paths = [
            (student, upload, self.directory.unknown_words(self._own_parts(upload.file), student))
            for student, uploads in by_student.items()
            for upload in uploads
            if not (upload.sender.account or upload.assigned)
        ]
        users = Counter(word for _, word in {(s, word) for s, _, words in paths for word in words})
        for student, upload, words in paths:
            rare = " ".join(each for each in words if users[each] < _COMMON_WORD_STUDENTS)
            if rare and student.name:
                text = f"the path {upload.file.name} has {rare!r}, which may name somebody else"
                self._flag(student, text, "always")
                self._flag_unknown_sender(upload.file)
            elif rare and upload.sender.evidence is Evidence.NONE:
                self.unverified.add(student.id)

    def _flag_nameless_versions(
        self, student: Student, uploads: list[_Upload], *, is_anyone_missing: bool
    ) -> None:
        """Hold a grade if one of several files could be a classmate's copy.

        Only the sheet says whose such a file is, and a copy says the same.
        """
        nameless = [
            each
            for each in uploads
            if not each.sender.account
            and each.sender.evidence is Evidence.NONE
            and not any(student in self.directory.ids_in(p) for p in self._own_parts(each.file))
        ]
        if len(uploads) > 1 and (is_anyone_missing or len(nameless) < len(uploads)):
            for upload in nameless:
                text = f"{upload.file.name} is one of several versions, but has no sender's name"
                self._flag(student, f"{text}, so it could be a classmate's copy", "always")
                self._flag_unknown_sender(upload.file)

    def _flag_partial_names(
        self, student: Student, uploads: list[_Upload], present: Collection[Student]
    ) -> None:
        """Hold both grades if a sheet's path has a part of a classmate's name, or their ID.

        Such a word can be chance, so it is ignored if both have just their own sheets.
        """
        for upload in uploads:
            others = self._partly_named(upload.file, upload.sender, [student])
            others = [each for each in others if len(uploads) > 1 or each not in present]
            start = f"conflict: the path {upload.file.name} may refer to"
            if others:
                names = " or ".join(map(full_name, others))
                text = f"{start} {names}, so it could be their copy"
                self._flag(student, text, "always")
            for other in others:
                text = f"{start} them, but was matched to {full_name(student)}"
                self._flag(other, text, "if missing")

    def _unmatched(self, upload: _Upload, reason: str) -> None:
        """Set aside a sheet, and flag it for every student that it may belong to."""
        file, owner = upload.file, upload.owner
        self.batch.strays[file.name] = reason + (
            f"; it is the sheet of {full_name(owner)}" if owner else ""
        )
        students = list(dict.fromkeys(filter(None, (owner, *upload.sender.students))))
        for student in (*students, *self._partly_named(file, upload.sender, students)):
            subject = "their sheet" if student == owner else "the file"
            text = f"conflict: {subject} {file.name} was not graded, because {reason}"
            self.batch.flags.append(Flag(student, text, "if missing"))
        self._flag_unknown_sender(file)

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
            attempts = (each.sender.attempt for each in own or uploads)
            attempt = upload.sender.attempt
            replaced = is_replaced(attempt, attempts)
            task = Task(work, student, seed, tuple(notes), name, upload.assigned, replaced, attempt)
            self.batch.tasks.append(replace(task, own=self.batch.own, digest=upload.file.digest))
            if self.batch.own and not stamps.is_genuine(work.stamp, self.batch.own, self.key):
                text = f"{name} doesn't say which version of the questions it was handed out with"
                self.batch.flags.append(Flag(student, text, "if not full", quiet=True))
            if upload.file.solutions:
                text = f"{name} is the instructor's edition, with solutions"
                self._flag(student, text, "always")
            if upload.sender.account and upload.sender.evidence is Evidence.NONE:
                self.unverified.add(student.id)

    def _seed_for(self, student: Student, upload: _Upload) -> str:
        """Return the student's own seed. Their sheet tells which, if their ID has two."""
        if upload.seeded == student:
            return upload.work.seed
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
