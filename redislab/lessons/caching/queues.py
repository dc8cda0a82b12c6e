"""The checker and figures of lesson 7.11, Job Queues."""

from redislab import SingleLab
from redislab.caching.handler import Function
from redislab.experiments.failed_delete import Design
from redislab.i18n import tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.lessons._servers import print_server
from redislab.lessons.caching._job_story import JobStory
from redislab.lessons.caching._killed_consumers import JobCounts, kill_consumers
from redislab.lessons.caching.failed_delete import check_flush, print_trial
from redislab.views import Bar, Figure, Outcome, Slider, Ticks, expect
from redislab.views.diagrams.sequence import OrderView
from redislab.views.sliders import Color

__all__ = ["check_flush", "claim_figure", "kill_consumers", "opening_lab", "repeat_queue_trials"]

_JOB_SECONDS = 4
_CRASH_SECONDS = 0.5  # before the email goes out, and before the earliest claim


def opening_lab(seed: int) -> OrderView:
    """Record a worker that pops a job from a list and crashes."""
    with SingleLab(seed=seed) as lab:
        story = JobStory(lab, {"ann": tr("Ann's job"), "bob": tr("Bob's job")})
        story.push(tr("The shop queues emails to Ann and Bob."))
        story.pop("worker 1", tr("A worker takes Ann's job, and Redis forgets it."))
        story.crash("worker 1", tr("The worker crashes before it has sent the email."))
        story.pop("worker 2", tr("Another worker takes the next job, which is Bob's."))
        story.finish("worker 2", tr("sends Bob's email"), tr("Bob gets his email."))
        story.pop("worker 2", tr("The list is empty, but Ann never got her email."))
        expect(story.lost == ["ann"])
        return story.view(tr("A list as a job queue"))


def claim_figure() -> Figure:
    """Show when a second worker claims a job, for each `min_idle_time`."""
    healthy, crashes = tr("is healthy"), trc("request", "crashes")

    def draw(min_idle: int, first_worker: str) -> Outcome:
        has_crashed = first_worker == crashes
        is_claimed = has_crashed or min_idle < _JOB_SECONDS
        is_repeated = is_claimed and not has_crashed
        sent = [] if has_crashed else [_JOB_SECONDS]
        sent += [min_idle + _JOB_SECONDS] if is_claimed else []
        if has_crashed:
            sentence = tr(
                "Worker 2 claims the abandoned job after {idle} s, so the email goes out once, "
                "{idle} s late.",
                idle=min_idle,
            )
        elif is_claimed:
            sentence = tr(
                "Worker 2 claims the job after {idle} s, while worker 1 is still busy with it, so "
                "the email goes out twice.",
                idle=min_idle,
            )
        else:
            sentence = tr("Worker 1 acknowledges the job in time, so the email goes out once.")
        color: Color = "red" if is_repeated else "teal"
        return Outcome(
            sentence,
            Bar(
                tr("worker {number}", number=1),
                _CRASH_SECONDS if has_crashed else _JOB_SECONDS,
                crashes if has_crashed else f"{_JOB_SECONDS} s",
                "gray" if has_crashed else "blue",
            ),
            Bar("min_idle_time", min_idle, f"{min_idle} s", "amber"),
            Bar(
                tr("worker {number}", number=2),
                _JOB_SECONDS * is_claimed,
                f"{_JOB_SECONDS} s" if is_claimed else tr("claims nothing"),
                start=min_idle,
            ),
            Ticks(tr("emails sent"), [(at, color) for at in sent], str(len(sent))),
            good=not is_repeated,
        )

    return Figure(
        tr("When should another worker take over?"),
        draw,
        Slider("min_idle_time", [1, 2, 3, 5, 8, 12], start=2, unit="s"),
        Slider(tr("worker {number}", number=1), [healthy, crashes]),
        unit="s",
        source=tr("Computed for two workers. The email goes out at the end of the job."),
    )


def repeat_queue_trials(
    from_list: Function, from_stream: Function, write_behind: Design, world: WorldName, seed: int
) -> None:
    """Run the lesson's two queues and its failover again, and print the results."""
    print_server(world)
    listed = kill_consumers(from_list, "list", world, seed=seed)
    print("list:", listed)
    streamed = kill_consumers(from_stream, "stream", world, seed=seed)
    print("stream:", streamed)
    behind = print_trial("write_behind", write_behind, "failover", world, seed)
    # The kills are tied to jobs, so these counts don't depend on the machine's speed.
    expect(listed == JobCounts(lost=3, repeated=0, left=0))
    expect(streamed == JobCounts(lost=0, repeated=2, left=0))
    expect(behind.outcome == "lost")
