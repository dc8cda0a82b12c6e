"""A figure of one server's throughput under several loads, held against a rate that you promise.

`measure_load` runs a load on a new simulated server, and `RatesView` shows one run per step.
"""

from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any

from redislab.i18n import tr, trc
from redislab.labs.single import SingleLab
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Frame, Recorder, Recording
from redislab.views.lessons.benchmark import seed_read_keys
from redislab.worlds.sim import NetworkSettings, Work

_LOOPBACK_SECONDS = 20e-6  # one way
_REQUESTS_PER_CLIENT = 40


@dataclass(frozen=True)
class Load:
    """A closed loop of GETs. The defaults are those of redis-benchmark on the server's machine.

    Attributes:
        label: The load in a few words.
        clients: The number of connections.
        payload: The size of the value, in bytes.
        network_ms: What a network adds to each round trip.
    """

    label: str
    clients: int = 50
    payload: int = 3
    network_ms: float = 0


def measure_load(load: Load, seed: int) -> float:
    """Return the requests per second that a new simulated server handles under a load."""
    one_way = _LOOPBACK_SECONDS + load.network_ms / 2000
    network = NetworkSettings(latency_seconds=one_way, jitter_seconds=5e-6)
    with SingleLab("sim", seed=seed, work=Work(), faults=network) as lab:
        seed_read_keys(lab.client(), "GET", load.payload)
        requests = _REQUESTS_PER_CLIENT * load.clients
        return lab.measure("GET", clients=load.clients, requests=requests).throughput


class RatesView(View):
    """Measures each load and draws its rate. The first rate is the one to promise."""

    def __init__(self, loads: Iterable[Load], *, seed: int = 1) -> None:
        title = tr("One simulated server under different loads")
        recorder = Recorder("rates", title, now=float, sample=dict, meta={"pace": "steps"})
        for step, load in enumerate(loads):
            recorder.add(Frame(step, {**asdict(load), "rate": round(measure_load(load, seed))}))
        super().__init__(recorder)


@fallback_for("rates")
def _rates_fallback(recording: Recording) -> str:
    states: list[Any] = [frame.state for frame in recording.frames]
    rows = [(state["label"], f"{state['rate']:,}") for state in states]
    return table_html((trc("benchmark", "load"), tr("requests/s")), rows, numbers=(1,))
