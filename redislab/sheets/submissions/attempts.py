"""Put a student's uploads in order, as far as the platform's downloads show it.

Blackboard's names have the time of each attempt. Canvas numbers the files, and a download has only
each student's last attempt. So has Moodle's, whose names say nothing, so only the time of its zip
file orders them. A worksheet's time never does, because it may be that of another upload.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace

from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.uploaders import Attempt, Sender, uploader_in


def with_downloads(files: Sequence[File], senders: Sequence[Sender]) -> list[Sender]:
    """Complete each sender's attempt with what the downloads of that file show."""
    ways: dict[object, list[File]] = defaultdict(list)
    for file, sender in zip(files, senders, strict=True):
        ways[sender.attempt, file.digest or file.copy or file.path].append(file)
    found = []
    for file, sender in zip(files, senders, strict=True):
        own = ways[sender.attempt, file.digest or file.copy or file.path]
        found.append(replace(sender, attempt=sender.attempt and _completed(sender.attempt, own)))
    return found


def _completed(attempt: Attempt, ways: Sequence[File]) -> Attempt:
    """Return a file's attempt, given all ways in which it came."""
    if attempt.platform == "Blackboard":
        return attempt
    zips = frozenset(int(each.packed.replace("-", "")) for each in ways if each.packed)
    if attempt.platform == "Moodle" and zips:
        return replace(attempt, number=max(zips), zips=zips)
    downloads = {(each.arrival, _download(each), attempt.is_late) for each in ways}
    return replace(attempt, downloads=frozenset(downloads))


def _download(file: File) -> tuple[str, ...]:
    """Return the path of the platform's folder or zip file that a file came in, if any."""
    uploader = uploader_in(file.parts)
    return (file.source, *uploader.download) if uploader else ()


def is_replaced(attempt: Attempt | None, others: Collection[Attempt | None]) -> bool:
    """Return whether the platform says that one of the other uploads came in its place."""
    if attempt is None or not attempt.number:
        return False
    for other in _of_account(attempt, others):
        # Of two files in one zip, the one that more zips had wasn't uploaded anew.
        was_added = other.number == attempt.number and other.zips < attempt.zips
        if other.name == attempt.name and (other.number > attempt.number or was_added):
            return True
    return False


def is_among(attempt: Attempt | None, others: Collection[Attempt | None]) -> bool:
    """Return whether a file is from the same attempt as one of the others."""
    return attempt is not None and any(
        each.downloads & attempt.downloads or 0 < attempt.number == each.number
        for each in _of_account(attempt, others)
    )


def later_attempt(attempt: Attempt, graded: Collection[Attempt | None]) -> str:
    """Say that a file is, or may be, from a later attempt than the graded ones, or return ""."""
    rivals = _of_account(attempt, graded)
    is_earlier = any(0 < attempt.number < each.number for each in rivals)
    if not rivals or is_earlier or is_among(attempt, rivals):
        return ""
    if attempt.number and all(each.number for each in rivals):
        return f"is from a later attempt on {attempt.platform}"
    return f"may be from a later attempt on {attempt.platform}"


def _of_account(attempt: Attempt, others: Collection[Attempt | None]) -> list[Attempt]:
    account = attempt.platform, attempt.account
    return [each for each in others if each and (each.platform, each.account) == account]


def handed_in_for(files: Sequence[File]) -> list[set[str] | None]:
    """Return the sheets that each file concerns, or None if that may be any.

    A platform's download is of one assignment, whose sheet most of its notebooks have. A PDF in it
    was handed in for that sheet, and so was another sheet that came in its place.
    """
    counts: dict[object, Counter[str]] = defaultdict(Counter)
    uploaded = defaultdict(set)
    for file in files:
        if file.work and (uploader := uploader_in(file.parts)):
            counts[_download(file)][file.work.sheet] += 1
            uploaded[uploader].add(file.work.sheet)
    found: list[set[str] | None] = []
    for file in files:
        count = counts[_download(file)]
        usual = {sheet for sheet in count if count[sheet] == max(count.values())}
        if file.work is None:
            found.append(usual or None)
        else:
            uploader = uploader_in(file.parts)
            found.append({file.work.sheet} | (usual - uploaded[uploader] if uploader else set()))
    return found
