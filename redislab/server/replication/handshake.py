"""The replica's handshake state machine, as a transition table.

The replica waits for one reply at a time. `TRANSITIONS` maps each state and reply to the next
state; any other reply ends the attempt, and the replica retries a second later. The book draws its
handshake diagram from this table. The states and their order are those of `REPL_STATE_...` in
`src/server.h` and `syncWithMaster` in `src/replication.c` of Redis 7.0.
"""

from enum import Enum

from redislab.i18n import (
    tr_noop,
)


class ReplState(Enum):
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


class HandshakeEvent(Enum):
    """An input of the state machine: a classified reply from the master, or a link event."""

    OPENED = tr_noop("connection opened")
    YES = tr_noop("accepted")
    NO = tr_noop("refused")
    UNKNOWN_OPTION = tr_noop("unknown option")
    CONTINUE = "+CONTINUE"
    FULL = "+FULLRESYNC"
    LATER = tr_noop("-NOMASTERLINK or -LOADING")
    NO_PSYNC = tr_noop("PSYNC not supported")
    LOADED = tr_noop("data set loaded")
    LOST = tr_noop("connection lost")


# Maps a state and an event to the next state. AUTH, port, IP and capabilities are pipelined, so
# their replies arrive in this order; the link skips the states whose command it did not send.
TRANSITIONS: dict[ReplState, dict[HandshakeEvent, ReplState]] = {
    ReplState.CONNECT: {HandshakeEvent.YES: ReplState.CONNECTING},
    ReplState.CONNECTING: {
        HandshakeEvent.OPENED: ReplState.RECEIVE_PING,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.RECEIVE_PING: {
        HandshakeEvent.YES: ReplState.RECEIVE_AUTH,
        HandshakeEvent.NO: ReplState.CONNECT,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.RECEIVE_AUTH: {
        HandshakeEvent.YES: ReplState.RECEIVE_PORT,
        HandshakeEvent.NO: ReplState.CONNECT,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.RECEIVE_PORT: {
        HandshakeEvent.YES: ReplState.RECEIVE_IP,
        HandshakeEvent.UNKNOWN_OPTION: ReplState.RECEIVE_IP,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.RECEIVE_IP: {
        HandshakeEvent.YES: ReplState.RECEIVE_CAPA,
        HandshakeEvent.UNKNOWN_OPTION: ReplState.RECEIVE_CAPA,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.RECEIVE_CAPA: {
        HandshakeEvent.YES: ReplState.RECEIVE_PSYNC,
        HandshakeEvent.UNKNOWN_OPTION: ReplState.RECEIVE_PSYNC,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.RECEIVE_PSYNC: {
        HandshakeEvent.CONTINUE: ReplState.CONNECTED,
        HandshakeEvent.FULL: ReplState.TRANSFER,
        HandshakeEvent.NO_PSYNC: ReplState.TRANSFER,
        HandshakeEvent.LATER: ReplState.CONNECT,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.TRANSFER: {
        HandshakeEvent.LOADED: ReplState.CONNECTED,
        HandshakeEvent.LOST: ReplState.CONNECT,
    },
    ReplState.CONNECTED: {HandshakeEvent.LOST: ReplState.CONNECT},
}

# The command that a replica sends on entering each state, with placeholders in angle brackets.
COMMAND_SENT: dict[ReplState, str] = {
    ReplState.RECEIVE_PING: "PING",
    ReplState.RECEIVE_AUTH: "AUTH <masteruser> <masterauth>",
    ReplState.RECEIVE_PORT: "REPLCONF listening-port <port>",
    ReplState.RECEIVE_IP: "REPLCONF ip-address <ip>",
    ReplState.RECEIVE_CAPA: "REPLCONF capa eof capa psync2",
    ReplState.RECEIVE_PSYNC: "PSYNC <replication id> <offset>",
    ReplState.CONNECTED: "REPLCONF ACK <offset>",
}

# The states that wait for a handshake reply (`slaveIsInHandshakeState`).
HANDSHAKE_STATES = frozenset(
    {
        ReplState.RECEIVE_PING,
        ReplState.RECEIVE_AUTH,
        ReplState.RECEIVE_PORT,
        ReplState.RECEIVE_IP,
        ReplState.RECEIVE_CAPA,
        ReplState.RECEIVE_PSYNC,
    }
)


class IllegalTransitionError(Exception):
    """The transition table has no entry for an event in the current state."""


def advance(step: ReplState, answer: HandshakeEvent) -> ReplState:
    """Return the state that follows an event.

    Raises:
        IllegalTransitionError: The event is not valid in this state.
    """
    try:
        return TRANSITIONS[step][answer]
    except KeyError:
        raise IllegalTransitionError(f"{answer.value} in state {step.value}") from None


def classify(step: ReplState, line: bytes) -> HandshakeEvent:
    """Classify a reply line from the master, given the state that waits for it.

    As in Redis, an authentication error counts as a valid reply to PING, because AUTH comes next.
    """
    if step is ReplState.RECEIVE_PING:
        known = line.startswith((b"+", b"-NOAUTH", b"-NOPERM", b"-ERR operation not permitted"))
        return HandshakeEvent.YES if known else HandshakeEvent.NO
    if step is ReplState.RECEIVE_PSYNC:
        if line.startswith(b"+CONTINUE"):
            return HandshakeEvent.CONTINUE
        if line.startswith(b"+FULLRESYNC"):
            return HandshakeEvent.FULL
        if line.startswith((b"-NOMASTERLINK", b"-LOADING")):
            return HandshakeEvent.LATER
        return HandshakeEvent.NO_PSYNC
    if not line.startswith(b"-"):
        return HandshakeEvent.YES
    return HandshakeEvent.NO if step is ReplState.RECEIVE_AUTH else HandshakeEvent.UNKNOWN_OPTION
