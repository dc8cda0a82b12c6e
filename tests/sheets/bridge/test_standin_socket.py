"""The socket by which a student's exercise sheet code reaches the lab in the grader's process."""

from types import SimpleNamespace

from redislab.sheets.bridge.standins import _Socket


def test_socket_knows_its_addresses_and_forwards_the_current_timeout():
    requests = []
    run = SimpleNamespace(request=lambda *words: requests.append(words) or b"+OK\r\n")
    sock = _Socket(run, 4, ["10.0.0.1", 50000], ["10.0.0.2", 6379], timeout=None)
    assert (sock.getsockname(), sock.getpeername()) == (("10.0.0.1", 50000), ("10.0.0.2", 6379))
    assert sock.fileno() == -1
    sock.settimeout(0.5)
    assert sock.recv(100) == b"+OK\r\n"
    assert requests == [("receive", 4, 0.5, 100)]
