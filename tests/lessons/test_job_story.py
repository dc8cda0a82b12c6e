"""The opening of lesson 7.11 shows where each job is."""

from redislab import SingleLab
from redislab.lessons.caching._job_story import JobStory
from redislab.lessons.caching.queues import opening_lab


def places(frame):
    return [trail[-1][0] for _, trail in frame.state["trails"]]


def test_the_job_of_the_crashed_worker_is_lost_and_the_other_is_done():
    frames = opening_lab(seed=1).recording.frames
    lost = "✗ lost, never done"
    assert [places(frame) for frame in frames] == [
        ["in Redis", "in Redis"],
        ["worker 1", "in Redis"],
        [lost, "in Redis"],
        [lost, "worker 2"],
        [lost, "✓ done"],
        [lost, "✓ done"],
    ]
    assert [frame.state["holds"]["worker 1"][0] for frame in frames[:3]] == [
        "no job",
        "ann",
        "crashed",
    ]
    assert [frame.state["verdict"] for frame in frames[-2:]] == ["", "bad"]


def test_a_job_that_is_back_in_redis_survives_the_crash():
    with SingleLab(seed=1) as lab:
        story = JobStory(lab, {"ann": "Ann's job"})
        story.push("")
        story.pop("worker 1", "")
        lab.cli("RPUSH jobs ann")
        story.crash("worker 1", "")
        last = story.view("Jobs").recording.frames[-1]
        assert (story.lost, places(last), last.state["verdict"]) == ([], ["in Redis"], "")
