"""What captions say about lost writes and their causes."""

import re
from itertools import groupby

NODE = r"((?:redis|cache|sentinel|proxy|worker)-[\w-]+)"


def is_close(value, shown, tolerance=0.06):
    return abs(value - float(shown)) <= tolerance


def lasted(failed, seconds):
    return failed and is_close(
        max(x.ended for x in failed) - min(x.sent for x in failed), seconds, 0.11
    )


def had_outages(f, count, lengths):
    """Whether the episode's failures came in runs of these lengths, with a success between two."""
    ended = [x for x in f.writes if x.ended and f.result["since"] < x.ended <= f.shown_at]
    runs = groupby(sorted(ended, key=lambda x: x.sent), lambda x: bool(x.error))
    failed = [list(run) for has_failed, run in runs if has_failed]
    return len(failed) == count and all(
        map(lasted, failed, re.findall(r"[\d.]+", lengths), strict=False)
    )


WRITES = {
    "Writes failed for ([\\d.]+) s": lambda f, seconds: lasted(f.episode_failures, seconds),
    "Writes failed # times, for (.*? and \\S+ s)": had_outages,
    "Within ([\\d.]+) s, # of # writes failed": lambda f, seconds, count, total: (
        lasted(f.episode_failures, seconds) and len(f.episode_failures) == count < total
    ),
    "[Nn]o write failed": lambda f: not f.episode_failures,
    "but one waited ([\\d.]+) s": lambda f, seconds: any(
        x.ended and is_close(x.ended - x.sent, seconds) for x in f.writes
    ),
    "no write failed or was lost": lambda f: not f.missing,
    "(?<!Another )(?<![\\d,])# acknowledged writes? w(?:as|ere) lost\\.": lambda f, count: (
        len(f.missing) == count
    ),
    "(?:Another (?:# )?acknowledged .*? )?which makes #": lambda f, more, total: (
        (more or 1) < total == len(f.missing)
    ),
    "At the last check, # acknowledged writes? \\w+ missing": lambda f, n: n <= len(f.writes),
    "No further write was lost": lambda f: 0 < len(f.missing) == f.result["lost"],
    "Some of the latest writes failed": lambda f: (
        f.failed_since(f.shown_at - 1.01) or any(f.last_errors)
    ),
    "still waiting for its reply": lambda f: any(
        x.sent < f.shown_at - 0.99 and (x.ended or f.lab.now) >= f.shown_at for x in f.writes
    ),
    "# acknowledged writes? didn't survive": lambda f, count: len(f.missing) == count,
    "[Nn]o acknowledged write was lost|Every acknowledged write is still": lambda f: not f.missing,
}

CAUSES = {
    "# went to @ when @ was already": lambda f, count, old, new: (
        f.became_master(old) and count <= f.lost_around_promotion(new, after=True)
    ),
    "# hadn't reached @": lambda f, count, new: count <= f.lost_around_promotion(new, after=False),
    "# vanished when the master, @, restarted": lambda f, count, name: (
        count <= f.lost_before_restart(name)
    ),
    "# vanished when ([A-Z]+) was typed on @": lambda f, count, command, name: (
        0 < count <= f.lost_before_command(command, name)
    ),
    "# (?:went to a master that had|hadn't reached the replica)": lambda f, count: (
        count <= len(f.missing)
    ),
    "# went to a shard where": lambda f, count: count <= len(f.missing),
    "# can't be traced": lambda f, count: count <= len(f.missing),
}
