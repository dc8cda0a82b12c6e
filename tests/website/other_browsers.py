"""Start Firefox or WebKit, or skip the test if its programs aren't installed.

The exhaustive tests of links to sections use them. They need Debian's `firefox-esr` with
`geckodriver`, and `webkit2gtk-driver` with `xvfb`.
"""

import os
import shutil
import subprocess
from contextlib import contextmanager

from selenium import webdriver

from redislab.worlds.real.ports import free_port
from tests.prerequisites import needs


@contextmanager
def start_firefox():
    options = webdriver.FirefoxOptions()
    options.binary_location = shutil.which("firefox") or needs("firefox-esr")
    options.add_argument("--headless")
    service = webdriver.FirefoxService(needs("geckodriver"), port=free_port())
    with webdriver.Firefox(options=options, service=service) as browser:
        yield browser


@contextmanager
def start_webkit():
    """Start WebKitGTK on a virtual display, since it has no headless mode."""
    driver = needs("WebKitWebDriver")
    command = [needs("Xvfb"), "-displayfd", "1", "-screen", "0", "1400x1000x24"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as display:
        try:
            variables = os.environ | {
                "DISPLAY": f":{display.stdout.readline().strip()}",
                "WEBKIT_DISABLE_COMPOSITING_MODE": "1",  # there is no GPU
            }
            service = webdriver.WebKitGTKService(driver, port=free_port(), env=variables)
            with webdriver.WebKitGTK(service=service) as browser:
                yield browser
        finally:
            display.terminate()
