"""The `redislab benchmark` command: parse arguments, run the tests and print reports.

Follows `main` in `src/redis-benchmark.c` of Redis 7.0. The progress line goes to stderr if that is
a terminal; stdout has only the reports.
"""

import selectors
import sys
from collections.abc import Callable, Iterator, Sequence

from redislab.benchmark.cluster import fetch_masters
from redislab.benchmark.connection import connect, query
from redislab.benchmark.generator import generate
from redislab.benchmark.options import HELP, Options, UsageError, parse
from redislab.benchmark.process import Benchmark
from redislab.benchmark.report import (
    CSV_HEADER_7,
    ProgressLine,
    ReportContext,
    ServerConfig,
    csv_4,
    csv_7,
    quiet_4,
    quiet_7,
    report_4,
    report_7,
)
from redislab.benchmark.results import Result, Window
from redislab.benchmark.settings import (
    BenchmarkError,
    ConnectionClosedError,
    Node,
    ReplyError,
    Settings,
)
from redislab.benchmark.workload import Payloads, Workload, default_tests

INTERRUPTED_EXIT_CODE = 130


def main(argv: list[str]) -> int:
    """Run the command and return the exit code: 0, or 1 on invalid options or a failure."""
    try:
        options = parse(argv)
        if options.action == "help":
            _print(HELP.rstrip())
        elif options.action == "version":
            from redislab import __version__

            _print(f"redislab benchmark {__version__} (after redis-benchmark 7.0.15)")
        else:
            _Command(options, _print).run()
    except UsageError as error:
        _warn(f"{error} (--help lists the options)")
        return 1
    except BenchmarkError as error:
        _warn(str(error))
        return 1
    except BrokenPipeError:
        return 1
    except KeyboardInterrupt:
        _warn("")
        return INTERRUPTED_EXIT_CODE
    return 0


def run_virtual(
    words: Sequence[str], config: ServerConfig | None, runner: Callable[[Settings], Result]
) -> str:
    """Return the command's output when `runner` performs the runs, as in simulated time.

    Args:
        words: The command-line arguments.
        config: The server's configuration, or None if it is unavailable.
        runner: Runs a benchmark with the given settings.

    Raises:
        UsageError: If an option needs real processes or sockets.
    """
    options = parse([*words])
    refused = {
        "--help and --version": options.action != "run",
        "-I": options.idle,
        "-l": options.loop,
        "-x": options.stdin,
        "--cluster": options.cluster,
        "--threads": options.processes,
    }
    for name, is_set in refused.items():
        if is_set:
            raise UsageError(f"{name} is not supported in a simulation, which has no processes")
    printed = [f"WARNING: {options.unknown_tests_warning}"] if options.unknown_tests_warning else []
    _Command(options, printed.append, runner).run_tests(ReportContext((config,)))
    return "\n".join([*printed, ""])


class _Command:
    """One invocation of the command, with its output function and an optional custom runner."""

    def __init__(
        self,
        options: Options,
        output: Callable[[str], None],
        runner: Callable[[Settings], Result] | None = None,
    ) -> None:
        self.options = options
        self._output = output
        self._runner = runner
        self._nodes: tuple[Node, ...] = ()
        self._stdin_argument: bytes | None = None  # the last argument, from stdin
        self._live = sys.stderr.isatty() and not options.csv

    def run(self) -> None:
        """Fetch the server's configuration, then run the tests."""
        options = self.options
        context = self._cluster_context() if options.cluster else self._standalone_context()
        for warning in (*options.warnings, *filter(None, [options.unknown_tests_warning])):
            _warn(f"WARNING: {warning}")
        if options.idle:
            self._wait_idle()
            return
        self.run_tests(context)

    def run_tests(self, context: ReportContext) -> None:
        """Run each test and print its report."""
        options = self.options
        if options.csv and options.report == "7.0" and not options.json:
            self._output(CSV_HEADER_7)
        payloads = Payloads()
        while True:
            for workload in self._workloads(payloads):
                self._print_result(self._measure(workload, context.processes), context)
            if not options.command and not options.csv and not options.json:
                self._output("")
            if not options.loop:
                break

    def _standalone_context(self) -> ReportContext:
        """Fetch a single server's configuration for the reports."""
        settings = self._settings(Workload("", b"", 0))
        config = self._fetch_config(settings, settings.targets[0])
        if config is None:
            _warn("WARNING: Could not fetch server CONFIG")
        return ReportContext((config,), processes=self.options.processes)

    def _cluster_context(self) -> ReportContext:
        """Find and print the cluster's masters, and fetch their configuration for the reports."""
        settings = self._settings(Workload("", b"", 0))
        self._nodes = fetch_masters(settings, settings.targets[0])
        if len(self._nodes) <= 1:
            raise BenchmarkError(f"Invalid cluster: {len(self._nodes)} node(s).")
        configs = []
        _print(f"Cluster has {len(self._nodes)} master nodes:\n")
        for index, node in enumerate(self._nodes):
            _print(f"Master {index}: {node.name} {node.host}:{node.port}")
            configs.append(self._fetch_config(settings, node))
            if configs[-1] is None:
                _warn(f"WARNING: Could not fetch node CONFIG {node.host}:{node.port}")
        _print("")
        processes = self.options.processes or len(self._nodes)
        return ReportContext(tuple(configs), cluster=True, processes=processes)

    @staticmethod
    def _fetch_config(settings: Settings, node: Node) -> ServerConfig | None:
        commands = [[b"CONFIG", b"GET", name] for name in (b"save", b"appendonly")]
        values = []
        try:
            replies = query(settings, node, *commands)
        except ConnectionClosedError:
            return None
        for reply in replies:
            if reply.is_error or len(reply.items or ()) < 2:
                return None
            values.append(((reply.items or ())[1].text or b"").decode("utf-8", "replace"))
        return ServerConfig(*values)

    def _settings(self, workload: Workload) -> Settings:
        return Settings(workload=workload, nodes=self._nodes, **self.options.for_settings())

    def _workloads(self, payloads: Payloads) -> Iterator[Workload]:
        """Yield the custom command's workload, or else those of the selected tests."""
        options = self.options
        if options.command:
            if options.stdin and self._stdin_argument is None:
                self._stdin_argument = sys.stdin.buffer.read()
            yield Workload.command(options.command, self._stdin_argument)
        else:
            yield from default_tests(
                options.tests,
                payloads.take(options.payload),
                random_keys=options.keyspace is not None,
                cluster=options.cluster,
            )

    def _measure(self, workload: Workload, processes: int) -> Result:
        """Benchmark one workload, showing a progress line, and return the result."""
        settings = self._settings(workload)
        if self._runner is not None:
            return self._runner(settings)
        line = ProgressLine(workload.title, settings.requests, settings.duration_s)

        def show_progress(window: Window) -> None:
            if self._live:
                sys.stderr.write(line.update(window))
                sys.stderr.flush()

        try:
            if not processes:
                return generate(settings, show_progress)
            with Benchmark(settings, processes=processes) as benchmark:
                for window in benchmark.stream():
                    show_progress(window)
                return benchmark.result
        finally:
            if self._live:
                sys.stderr.write(line.clear())
                sys.stderr.flush()

    def _print_result(self, result: Result, context: ReportContext) -> None:
        options = self.options
        old = options.report == "4.0"
        if options.json:
            self._output(result.to_json())
        elif options.csv:
            self._output(csv_4(result) if old else csv_7(result))
        elif options.quiet:
            self._output(quiet_4(result) if old else quiet_7(result))
        else:
            self._output(report_4(result, context) if old else report_7(result, context))

    def _wait_idle(self) -> None:
        """Open idle connections, and wait until all are closed or the user interrupts."""
        settings = self._settings(Workload("", b"", 0))
        _print(
            f"Creating {settings.clients} idle connections and waiting forever (Ctrl+C when done)"
        )
        targets = settings.targets
        with selectors.DefaultSelector() as selector:
            for index in range(settings.clients):
                sock = connect(settings, targets[index % len(targets)])
                selector.register(sock, selectors.EVENT_READ, sock)
            while selector.get_map():
                for key, _ in selector.select():
                    if not key.data.recv(65536):
                        selector.unregister(key.data)
                        key.data.close()
        raise ReplyError("All clients disconnected... aborting.")


def _print(text: str) -> None:
    sys.stdout.write(text + "\n")
    sys.stdout.flush()


def _warn(text: str) -> None:
    sys.stderr.write(text + "\n")
    sys.stderr.flush()
