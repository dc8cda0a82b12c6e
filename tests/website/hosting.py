"""Serve a copy of the built site from a subfolder with a real nginx."""

import json
import os
import re
import shutil
import socket
import subprocess
import time
from pathlib import Path

from book.tools.lessons import pages
from book.tools.website import manifest
from redislab.worlds.real.ports import free_port
from tests.book.conftest import ROOT, SECURE_HOST
from tests.prerequisites import needs
from tests.waiting import until

SITE_SUBFOLDER = "course"
YEAR_SECONDS = 365 * 24 * 3600

# The settings of Debian's nginx.conf that a browser can notice. A single process keeps its user,
# so it can read the test's folder whether or not that user is root.
NGINX_CONFIG = """\
daemon off;
master_process off;
pid "{home}/nginx.pid";
events {{}}
http {{
    include "{types}";
    default_type application/octet-stream;
    gzip on;
    {settings}
    log_format requests "$status $uri";
    log_format sizes $body_bytes_sent;
    access_log "{home}/sizes.log" sizes;
    access_log "{home}/access.log" requests;
    {temp_paths}
    server {{
        listen 127.0.0.1:{port};
        root "{home}/www";
    }}
}}
"""
COMPRESS_ALL_TEXT = (
    "gzip_comp_level 5;"
    " gzip_types text/css text/javascript application/javascript application/json image/svg+xml;"
)
"""The settings of a host that compresses more than HTML, as GitHub Pages does."""
NGINX_TEMP_PATH_KINDS = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")


class Nginx:
    """Serves `folder`, a copy of the site that a test may change. It keeps its port on restart."""

    def __init__(self, site, home, settings=""):
        self._program = needs("nginx")
        self._home = home
        self._process = None
        self.port = free_port()
        self.folder = shutil.copytree(site, home / "www" / SITE_SUBFOLDER)
        self.age()
        temp_paths = " ".join(
            f'{kind}_temp_path "{home}/{kind}";' for kind in NGINX_TEMP_PATH_KINDS
        )
        config = NGINX_CONFIG.format(
            home=home,
            port=self.port,
            types=self._mime_types_path(),
            temp_paths=temp_paths,
            settings=settings,
        )
        (home / "nginx.conf").write_text(config, encoding="utf-8")

    def address(self, host=SECURE_HOST):
        """Return the site's root address, without the final slash."""
        return f"http://{host}:{self.port}/{SITE_SUBFOLDER}"

    def start(self):
        command = [self._program, "-e", "stderr", "-p", self._home, "-c", self._home / "nginx.conf"]
        self._process = subprocess.Popen(command)
        until(self._is_listening, "nginx did not start")

    def stop(self):
        if self._process:
            self._process.terminate()
            self._process.wait()
            self._process = None

    def age(self):
        """Backdate all files by a year, so that browsers consider them fresh for weeks."""
        then = time.time() - YEAR_SECONDS
        for path in self.folder.rglob("*"):
            os.utime(path, (then, then))

    def requests(self):
        """Return the status and the path within the site of each request so far."""
        lines = (self._home / "access.log").read_text(encoding="utf-8").splitlines()
        pairs = (line.split(" ", 1) for line in lines)
        return [(int(status), path.removeprefix(f"/{SITE_SUBFOLDER}/")) for status, path in pairs]

    def downloads(self):
        """Return the paths of the files that were sent in full."""
        return [path for status, path in self.requests() if status == 200]

    @property
    def sent(self):
        """The bytes of all response bodies so far."""
        return sum(map(int, (self._home / "sizes.log").read_text(encoding="utf-8").split()))

    def manifest(self):
        """Return the site's parsed file manifest."""
        return json.loads((self.folder / manifest.MANIFEST_NAME).read_text(encoding="utf-8"))

    def edit(self, name, change):
        """Replace a text file's content with the result of calling `change` on it."""
        path = self.folder / name
        path.write_text(change(path.read_text(encoding="utf-8")), encoding="utf-8")

    def publish(self):
        """Regenerate the manifests of the changed site, as the build's last step does."""
        for file in self.folder.rglob(manifest.MANIFEST_NAME):
            file.write_bytes(manifest.manifest(file.parent))

    def shorten(self, *kept):
        """Publish the book with only these pages, which halves the time to save it offline."""
        for edition in [file.parent for file in self.folder.rglob(manifest.MANIFEST_NAME)]:
            shutil.rmtree(edition / "_sources")
            for page in {f"{name}.html" for name in pages(ROOT)} - {*kept}:
                (edition / page).unlink()
        self.publish()
        self.age()

    def _mime_types_path(self):
        built = subprocess.run([self._program, "-V"], capture_output=True, text=True, check=True)
        return Path(re.search(r"--conf-path=(\S+)", built.stderr)[1]).with_name("mime.types")

    def _is_listening(self):
        assert self._process.poll() is None, "nginx has exited"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0
