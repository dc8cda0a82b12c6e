"""What changes when hand-ins are stored: a file comes again, or its student leaves the class."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.uploaders import Directory, Sender, has_name, is_same_person

type _Upload = tuple[File, Sender]


def without_repeats(uploads: Iterable[_Upload], assigned: Collection[str]) -> list[_Upload]:
    """Keep one path for a hand-in that was given again, from another folder or by another name.

    The instructor's path counts first, then the platform's, and then the latest. The same content
    from another sender is no repeat, but a copy.
    """
    groups: dict[object, list[_Upload]] = defaultdict(list)
    for file, sender in uploads:
        people = [each.id for each in sender.students]
        if not people and not sender.account and file.work:
            people = [file.work.student]
        who = frozenset(map(normalize_id, people)) or sender.account
        # Only its name tells one file that wasn't read from another.
        groups[file.digest or (file.reason, file.parts[-1]), who].append((file, sender))
    found: list[_Upload] = []
    for group in groups.values():
        owner = next((file.owner for file, _ in group if file.owner), None)
        group.sort(key=lambda x: (x[0].name not in assigned, not x[1].account, -max(x[0].runs)))
        kept: list[_Upload] = []
        for upload in group:
            if upload[0].name in assigned or not any(_repeats(upload, each) for each in kept):
                kept.append(upload)
        found += [(replace(file, owner=owner), sender) for file, sender in kept]
    return sorted(found, key=lambda each: (each[0].parts, each[0].version))


def _repeats(upload: _Upload, earlier: _Upload) -> bool:
    """Return whether two paths with the same content and sender are one hand-in."""
    (file, sender), (other, others_sender) = upload, earlier
    if sender.account:
        return (sender.account, sender.attempt) == (others_sender.account, others_sender.attempt)
    # Side by side in one download, either may be a classmate's copy.
    return bool(others_sender.account) or set(file.runs).isdisjoint(other.runs)


class Owners:
    """Says what has become of the students whom stored files were matched to.

    Args:
        students: Today's class; empty if there is no class list.
    """

    def __init__(self, students: Sequence[Student]) -> None:
        self._directory = Directory(students) if students else None

    def has_left(self, owner: Student) -> bool:
        """Return whether the class list has neither a student's ID nor their name."""
        known = self._directory
        return known is not None and not (
            known.by_id(owner.id) or known.by_alias(owner.id) or known.by_name(owner.name)
        )

    def successor(self, owner: Student) -> Student | None:
        """Return the student who has this one's ID now, if their name is another."""
        now = self._directory.by_id(owner.id) if self._directory else None
        if now and has_name(now) and has_name(owner) and not is_same_person(now.name, owner.name):
            return now
        return None
