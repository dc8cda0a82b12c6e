"""The latency, loss and other fault settings of the simulated network.

TCP hides packet loss by retransmitting, so a program only sees late data or a broken connection.
The probabilities in `NetworkSettings` therefore cause delays and resets, never gaps in the data.
The constants are Linux's TCP retransmission and connect timeouts (see `flow.py` and `dial.py`).
"""

from dataclasses import dataclass, fields

# Linux's minimum and maximum retransmission timeouts, and when TCP drops the connection
# (tcp_retries2 = 15: after about 15 minutes; RFC 1122 requires at least 100 seconds).
RETRANSMISSION_SECONDS_MIN = 0.2
RETRANSMISSION_SECONDS_MAX = 120.0
RETRANSMISSION_DEADLINE_SECONDS = 924.6

# When an unanswered SYN is retransmitted (tcp_syn_retries = 6), and when connect() times out.
SYN_SECONDS = (0.0, 1.0, 3.0, 7.0, 15.0, 31.0, 63.0)
CONNECT_TIMEOUT_SECONDS = 127.0


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkSettings:
    """The simulated network's behavior. The defaults model one healthy data center.

    Pass it as a lab's argument `faults`. To inject faults into a running lab, use `lab.faults`.

    Attributes:
        latency_seconds: The one-way latency of every link.
        jitter_seconds: The maximum extra latency per message, drawn uniformly.
        bandwidth_bytes_per_second: Per link and direction; None is unlimited.
        loss_probability: The probability of losing a packet. It is retransmitted with exponential
            backoff, and blocks later data on its connection.
        reset_probability: The probability that a message resets its connection, as when a middlebox
            has dropped its state.
        stall_probability: The probability that a message stalls, blocking later data too.
        stall_seconds_max: The maximum duration of a stall, drawn uniformly.
        clock_drift_max: The maximum drift of a host's clock as a fraction (1e-4 is 100 ppm), drawn
            uniformly when the host joins.
    """

    latency_seconds: float = 0.000_25
    jitter_seconds: float = 0.000_05
    bandwidth_bytes_per_second: float | None = None
    loss_probability: float = 0.0
    reset_probability: float = 0.0
    stall_probability: float = 0.0
    stall_seconds_max: float = 1.0
    clock_drift_max: float = 0.0

    def __post_init__(self) -> None:
        for option in fields(self):
            value = getattr(self, option.name)
            if value is None:
                continue
            if value < 0:
                raise ValueError(f"{option.name} cannot be negative: {value}")
            if option.name.endswith("_probability") and value >= 1:
                raise ValueError(f"{option.name} must be less than 1, or nothing gets through")
        if self.bandwidth_bytes_per_second == 0:
            raise ValueError("bandwidth_bytes_per_second must be positive, or None for unlimited")
        if self.clock_drift_max >= 1:
            raise ValueError("clock_drift_max must be less than 1, such as 1e-4")
