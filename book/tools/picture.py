"""Record the READMEs' animation: the lab on the book's first page, while its master fails over.

It writes failover.gif, and failover-zh.gif from the Chinese edition. It needs the built website
(make site EDITIONS=all), the tests' packages (make venv-test), Chromium with its driver, and a
Chinese font.
"""

import argparse
import io
import sys
import threading
from collections.abc import Sequence
from pathlib import Path

from redislab import paths

try:
    from PIL import Image
    from selenium.common import TimeoutException
    from selenium.webdriver.support.wait import WebDriverWait

    from book.tools.chromium import ChromiumMissingError, launch_chromium
except ModuleNotFoundError as missing:
    missing.add_note("Install the tests' packages: make venv-test")
    raise

from book.tools.serve import address, open_server

PICTURES = {"en": "failover.gif", "zh": "failover-zh.gif"}
BYTES_MAX = 1_000_000
WIDTH = 640
FRAME_MS = 100
FRAMES_PER_CAPTION = 40
LAST_FRAME_MS = 4000
_COLORS = 255  # the last of a GIF's 256 marks unchanged pixels
_WINDOW = {"width": 900, "height": 1000, "deviceScaleFactor": 1, "mobile": False}
_LOAD_SECONDS = 60

_FIND_LAB_SCRIPT = """
localStorage.mode = localStorage.theme = "light";
addEventListener("redislab:drawn", ({target, detail: {view}}) => {
  window.pictured ??= {element: target, player: view.player};
});
"""
# Returns the first and last second of each caption, and the second at which the master is killed.
_PREPARE_SCRIPT = """
const [width, done] = arguments, {element, player} = pictured;
element.style.width = `${width}px`;
element.querySelector(".rl-footer").style.display = "none"; // it names the size of the download
player.pause();
player.play = () => {}; // the page starts its lab by itself
document.fonts.ready.then(() => requestAnimationFrame(() => done([
  player.story.map(({from, to}) => [from, to]),
  player.times[player.recording.meta.first_action.frame],
])));
"""
# The script moves the clock itself, so a slow machine drops no frames.
_SHOW_SCRIPT = """
const [from, to, share, done] = arguments, {element, player} = pictured, {motion, zero} = player;
player.playing = true; // only for its looks: the player's own loop has ended
player.seekTime(motion.advance(zero + from, share * motion.between(zero + from, zero + to)) - zero);
requestAnimationFrame(() => {
  for (const animation of element.getAnimations({subtree: true})) animation.finish();
  done(element);
});
"""


class PictureError(Exception):
    """The picture can't be recorded."""


def moments(
    captions: Sequence[tuple[float, float]], killed_at: float
) -> list[tuple[float, float, float]]:
    """Return each frame's caption, as its first and last second, and the share of it that is over.

    The animation starts late in the last caption before the kill, which shows the whole healthy
    deployment, and ends with a single frame of the result.
    """
    first = sum(start < killed_at - 1e-3 for start, _ in captions) - 1
    healthy, *failover, (_, result) = captions[first:]
    shares = [(frame + 0.5) / FRAMES_PER_CAPTION for frame in range(FRAMES_PER_CAPTION)]
    return [
        *((*healthy, share) for share in shares if share > 0.25),
        *((*caption, share) for caption in failover for share in shares),
        (result, result, 0),
    ]


def record(url: str) -> list[Image.Image]:
    """Return the frames of the lab on this page."""
    with launch_chromium() as browser:
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", _WINDOW)
        browser.execute_cdp_cmd(
            "Page.addScriptToEvaluateOnNewDocument", {"source": _FIND_LAB_SCRIPT}
        )
        browser.get(url)
        try:
            WebDriverWait(browser, _LOAD_SECONDS).until(
                lambda _: browser.execute_script("return !!document.querySelector('.lab-alive')")
            )
        except TimeoutException:
            raise PictureError(f"{url} shows no lab. Build the website again.") from None
        frames: list[Image.Image] = []
        for moment in moments(*browser.execute_async_script(_PREPARE_SCRIPT, WIDTH)):
            lab = browser.execute_async_script(_SHOW_SCRIPT, *moment)
            frames.append(Image.open(io.BytesIO(lab.screenshot_as_png)).convert("RGB"))
    return frames


def encode(frames: Sequence[Image.Image]) -> bytes:
    """Return a looping GIF that rests on its last frame."""
    width, height = frames[0].size
    if any(frame.size != (width, height) for frame in frames):
        raise PictureError("The lab changed its size while it played.")
    # With one palette and no dithering, a frame stores only the pixels that changed.
    sample = frames[::-16]
    strip = Image.new("RGB", (width, height * len(sample)))
    for index, frame in enumerate(sample):
        strip.paste(frame, (0, index * height))
    palette = strip.quantize(_COLORS, Image.Quantize.MAXCOVERAGE, kmeans=1)
    first, *rest = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    file = io.BytesIO()
    durations = [FRAME_MS] * len(rest) + [LAST_FRAME_MS]
    first.save(file, "GIF", save_all=True, append_images=rest, duration=durations, loop=0)
    if file.tell() >= BYTES_MAX:
        raise PictureError(f"The animation has {file.tell():,} bytes; the limit is {BYTES_MAX:,}.")
    return file.getvalue()


def write_pictures(site: Path, editions: Sequence[str], output: Path) -> None:
    """Record these editions of a built website into a folder."""
    pages = {x: "book/welcome.html" if x == "en" else f"{x}/book/welcome.html" for x in editions}
    for page in pages.values():
        if not (site / page).is_file():
            raise PictureError(f"There is no {site / page}. Build it: make site EDITIONS=all")
    output.mkdir(parents=True, exist_ok=True)
    with open_server(site, 0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            for edition, page in pages.items():
                file = output / PICTURES[edition]
                size = file.write_bytes(encode(record(address(server) + page)))
                print(f"Wrote {file} ({size // 1000} kB).", flush=True)
        finally:
            server.shutdown()


def main(arguments: Sequence[str] | None = None) -> int:
    """Record the pictures and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m book.tools.picture", description=__doc__)
    parser.add_argument(
        "--site",
        type=paths.expand,
        default="_build/html",
        help="the built website (default: %(default)s)",
    )
    parser.add_argument(
        "--output", type=paths.expand, default="book/images", help="a folder (default: %(default)s)"
    )
    parser.add_argument("--edition", choices=PICTURES, help="record only this edition")
    options = parser.parse_args(arguments)
    editions = [options.edition] if options.edition else list(PICTURES)
    try:
        write_pictures(options.site, editions, options.output)
    except (PictureError, ChromiumMissingError, OSError) as problem:
        print(problem, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
