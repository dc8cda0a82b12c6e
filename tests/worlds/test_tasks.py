"""`cancel_task` and `cancel_tasks` end tasks even if they miss a cancellation."""

import asyncio

import pytest

from redislab.worlds.tasks import cancel_task, cancel_tasks


async def swallows_first_cancel(future, cancellations):
    try:
        await future
    except asyncio.CancelledError:
        cancellations.append("first")
    try:
        await asyncio.sleep(3600)
    except asyncio.CancelledError:
        cancellations.append("second")
        raise


async def gets_result_during_cancel(future, cancellations):
    await asyncio.wait_for(future, 3600)
    await asyncio.sleep(3600)


@pytest.mark.parametrize("work", [swallows_first_cancel, gets_result_during_cancel])
def test_task_that_misses_a_cancellation_is_canceled_again(work):
    async def main():
        future = asyncio.get_running_loop().create_future()
        cancellations = []
        task = asyncio.create_task(work(future, cancellations))
        for _ in range(3):
            await asyncio.sleep(0)
        if work is gets_result_during_cancel:
            future.set_result(None)
        await cancel_task(task)
        assert task.cancelled()
        return cancellations

    cancellations = asyncio.run(asyncio.wait_for(main(), 10))
    assert cancellations == (["first", "second"] if work is swallows_first_cancel else [])


async def raises_on_cancel():
    try:
        await asyncio.sleep(3600)
    finally:
        raise OSError("the peer has gone")


def test_exception_raised_during_cancellation_propagates():
    async def main():
        task = asyncio.create_task(raises_on_cancel())
        await asyncio.sleep(0)
        with pytest.raises(OSError, match="the peer has gone"):
            await cancel_task(task)

    asyncio.run(asyncio.wait_for(main(), 10))


def test_cancel_tasks_ends_all_tasks_and_ignores_exceptions():
    async def main():
        tasks = {asyncio.create_task(work) for work in (raises_on_cancel(), asyncio.sleep(3600))}
        await asyncio.sleep(0)
        await cancel_tasks(tasks)
        assert sorted(task.cancelled() for task in tasks) == [False, True]

    asyncio.run(asyncio.wait_for(main(), 10))
