"""The replica's handshake state machine, as a transition table.

The replica waits for one reply at a time. `TRANSITIONS` maps each state and reply to the next
state; any other reply ends the attempt, and the replica retries a second later. The book draws its
handshake diagram from this table. The states and their order are those of `REPL_STATE_...` in
`src/server.h` and `syncWithMaster` in `src/replication.c` of Redis 7.0.
"""

from __future__ import annotations

from enum import Enum


class Step(Enum):
    """The state of a replica's link to its master (`REPL_STATE_...`)."""

    NONE = "none"  # the node is a master
    CONNECT = "connect"  # must connect to the master
    CONNECTING = "connecting"
    RECEIVE_PING = "receive-ping-reply"
    RECEIVE_AUTH = "receive-auth-reply"
    RECEIVE_PORT = "receive-port-reply"
    RECEIVE_IP = "receive-ip-reply"
    RECEIVE_CAPA = "receive-capa-reply"
    RECEIVE_PSYNC = "receive-psync-reply"
    TRANSFER = "transfer"  # receiving the RDB payload
    CONNECTED = "connected"  # receiving the replication stream


class Answer(Enum):
    """An input of the state machine: a classified reply from the master, or a link event."""

    OPENED = "connection opened"
    YES = "accepted"
    NO = "refused"
    UNKNOWN_OPTION = "does not know this option"
    CONTINUE = "+CONTINUE"
    FULL = "+FULLRESYNC"
    LATER = "-NOMASTERLINK or -LOADING"
    NO_PSYNC = "does not know PSYNC"
    LOADED = "data set loaded"
    LOST = "connection lost"


# Maps a state and an event to the next state. AUTH, port, IP and capabilities are pipelined, so
# their replies arrive in this order; the link skips the states whose command it did not send.
TABLE: dict[Step, dict[Answer, Step]] = {
    Step.CONNECT: {Answer.YES: Step.CONNECTING},
    Step.CONNECTING: {Answer.OPENED: Step.RECEIVE_PING, Answer.LOST: Step.CONNECT},
    Step.RECEIVE_PING: {
        Answer.YES: Step.RECEIVE_AUTH,
        Answer.NO: Step.CONNECT,
        Answer.LOST: Step.CONNECT,
    },
    Step.RECEIVE_AUTH: {
        Answer.YES: Step.RECEIVE_PORT,
        Answer.NO: Step.CONNECT,
        Answer.LOST: Step.CONNECT,
    },
    Step.RECEIVE_PORT: {
        Answer.YES: Step.RECEIVE_IP,
        Answer.UNKNOWN_OPTION: Step.RECEIVE_IP,
        Answer.LOST: Step.CONNECT,
    },
    Step.RECEIVE_IP: {
        Answer.YES: Step.RECEIVE_CAPA,
        Answer.UNKNOWN_OPTION: Step.RECEIVE_CAPA,
        Answer.LOST: Step.CONNECT,
    },
    Step.RECEIVE_CAPA: {
        Answer.YES: Step.RECEIVE_PSYNC,
        Answer.UNKNOWN_OPTION: Step.RECEIVE_PSYNC,
        Answer.LOST: Step.CONNECT,
    },
    Step.RECEIVE_PSYNC: {
        Answer.CONTINUE: Step.CONNECTED,
        Answer.FULL: Step.TRANSFER,
        Answer.NO_PSYNC: Step.TRANSFER,
        Answer.LATER: Step.CONNECT,
        Answer.LOST: Step.CONNECT,
    },
    Step.TRANSFER: {Answer.LOADED: Step.CONNECTED, Answer.LOST: Step.CONNECT},
    Step.CONNECTED: {Answer.LOST: Step.CONNECT},
}

# The command that a replica sends on entering each state, with placeholders in angle brackets.
SAYS: dict[Step, str] = {
    Step.RECEIVE_PING: "PING",
    Step.RECEIVE_AUTH: "AUTH <masteruser> <masterauth>",
    Step.RECEIVE_PORT: "REPLCONF listening-port <port>",
    Step.RECEIVE_IP: "REPLCONF ip-address <ip>",
    Step.RECEIVE_CAPA: "REPLCONF capa eof capa psync2",
    Step.RECEIVE_PSYNC: "PSYNC <replication id> <offset>",
    Step.CONNECTED: "REPLCONF ACK <offset>",
}

# The states that wait for a handshake reply (`slaveIsInHandshakeState`).
HANDSHAKE = frozenset(
    {
        Step.RECEIVE_PING,
        Step.RECEIVE_AUTH,
        Step.RECEIVE_PORT,
        Step.RECEIVE_IP,
        Step.RECEIVE_CAPA,
        Step.RECEIVE_PSYNC,
    }
)


class IllegalAnswerError(Exception):
    """The transition table has no entry for an event in the current state."""


def advance(step: Step, answer: Answer) -> Step:
    """Return the state that follows an event.

    Raises:
        IllegalTransitionError: The event is not valid in this state.
    """
    try:
        return TABLE[step][answer]
    except KeyError:
        raise IllegalAnswerError(f"{answer.value} in state {step.value}") from None


def classify(step: Step, line: bytes) -> Answer:
    """Classify a reply line from the master, given the state that waits for it.

    As in Redis, an authentication error counts as a valid reply to PING, because AUTH comes next.
    """
    if step is Step.RECEIVE_PING:
        known = line.startswith((b"+", b"-NOAUTH", b"-NOPERM", b"-ERR operation not permitted"))
        return Answer.YES if known else Answer.NO
    if step is Step.RECEIVE_PSYNC:
        if line.startswith(b"+CONTINUE"):
            return Answer.CONTINUE
        if line.startswith(b"+FULLRESYNC"):
            return Answer.FULL
        if line.startswith((b"-NOMASTERLINK", b"-LOADING")):
            return Answer.LATER
        return Answer.NO_PSYNC
    if not line.startswith(b"-"):
        return Answer.YES
    return Answer.NO if step is Step.RECEIVE_AUTH else Answer.UNKNOWN_OPTION
