"""Real servers for tests of `redislab.attach`, and a TCP forwarder that acts as a mapped port."""

import socket
import subprocess
from contextlib import suppress
from threading import Thread

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.worlds.real.ports import free_port
from tests.waiting import until

PASSWORD = "s3cret-Zq"
SENTINEL_PASSWORD = "guard-Xw"


class Server:
    """A redis-server process. `admin` is a client with all rights."""

    def __init__(
        self,
        directory,
        *lines,
        password=PASSWORD,
        port=None,
        sentinel=False,
        program="redis-server",
    ):
        self.port = port or free_port(with_bus=True)
        self.password = password
        self.directory = directory / str(self.port)
        self.directory.mkdir(exist_ok=True)
        config = [f"port {self.port}", "bind 127.0.0.1 -::1", "logfile log"]
        if password:
            config.append(f"requirepass {password}")
        if not sentinel:
            config += ['save ""', "repl-diskless-sync-delay 0", f"masterauth {PASSWORD}"]
        (self.directory / "conf").write_text("\n".join([*config, *lines, ""]))
        command = [program, "conf", *(["--sentinel"] if sentinel else [])]
        self.process = subprocess.Popen(command, cwd=self.directory)
        self.admin = self.client()
        try:
            until(self._is_up, f"the server at port {self.port} does not start")
        except BaseException:
            self.close()
            raise

    def client(self, **options):
        return redis.Redis(
            "127.0.0.1",
            self.port,
            password=self.password,
            protocol=2,
            decode_responses=True,
            retry=Retry(NoBackoff(), 0),
            **options,
        )

    def send(self, *words):
        """Send a command as the admin client, and return the reply."""
        return self.admin.execute_command(*words)

    @property
    def url(self):
        return url(self.port)

    def calls(self):
        """Return the executed plus rejected calls per command, from INFO commandstats."""
        return {
            name.removeprefix("cmdstat_"): row["calls"] + row.get("rejected_calls", 0)
            for name, row in self.admin.info("commandstats").items()
        }

    def connections(self):
        """Return the number of connections that the server has accepted since it started."""
        return self.admin.info("stats")["total_connections_received"]

    def close(self):
        self.admin.close()
        self.process.kill()
        self.process.wait()

    def _is_up(self):
        with suppress(redis.ConnectionError):
            return self.admin.ping()
        return False


def url(port, path="", *, host="127.0.0.1", login=f":{PASSWORD}"):
    return f"redis://{login}@{host}:{port}{path}"


def wait_until_replicas_linked(*replicas):
    for replica in replicas:
        until(lambda it=replica: it.admin.info()["master_link_status"] == "up", "no link")


def wait_until_replicas_online(master, count):
    until(lambda: str(master.admin.info("replication")).count("online") == count, "not online")


class Forwarder:
    """A TCP forwarder to a local port, which can rewrite what clients send."""

    def __init__(self, target, rewrite=bytes):
        self.target, self._rewrite = target, rewrite
        self._listener = socket.create_server(("127.0.0.1", free_port()))
        self.port = self._listener.getsockname()[1]
        self._sockets = []
        self._threads = [Thread(target=self._accept_and_forward, daemon=True)]
        self._threads[0].start()

    def point_at(self, target):
        """Forward to another port, and drop the open connections."""
        self.target = target
        for each in list(self._sockets):
            _shutdown(each)

    def close(self):
        _shutdown(self._listener)
        self._threads[0].join()
        for each in self._sockets:
            _shutdown(each)
        for thread in self._threads:
            thread.join()
        for each in [self._listener, *self._sockets]:
            each.close()

    def _accept_and_forward(self):
        with suppress(OSError):
            while True:
                near = self._listener.accept()[0]
                try:
                    far = socket.create_connection(("127.0.0.1", self.target))
                except ConnectionRefusedError:
                    near.close()
                    continue
                self._sockets += [near, far]
                for direction in ((near, far, self._rewrite), (far, near, bytes)):
                    self._threads.append(Thread(target=_forward_bytes, args=direction, daemon=True))
                    self._threads[-1].start()


def _forward_bytes(source, target, rewrite):
    with suppress(OSError):
        while data := source.recv(65536):
            target.sendall(rewrite(data))
    _shutdown(target)


def _shutdown(sock):
    with suppress(OSError):
        sock.shutdown(socket.SHUT_RDWR)


def write_some(lab, count=12):
    """Run a writer until it has more than `count` results, and return it stopped."""
    writer = lab.writer(rate=300)
    until(lambda: len(writer.writes) > count, "the writer is stuck")
    writer.stop()
    return writer


async def read_keys(client, keys):
    async with client:
        return [await client.get(key) for key in keys]


def exception_chain_text(error):
    """Return all text of an exception and its causes, including suppressed ones."""
    if error is None:
        return ""
    own = f"{error} {error!r} {error.args}"
    return own + exception_chain_text(error.__cause__) + exception_chain_text(error.__context__)
