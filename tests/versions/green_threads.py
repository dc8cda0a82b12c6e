"""gevent and eventlet, for the tests of the pytest plugin in a monkey-patched process."""

from tests.installs import pip_packages

GREEN_THREADS = pip_packages(
    "green-threads", "--only-binary", ":all:", "gevent==26.9.0", "eventlet==0.41.4"
)
