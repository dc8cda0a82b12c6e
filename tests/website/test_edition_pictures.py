"""In the Chinese edition, no label covers another or is cut off in any replay or chart.

Chinese characters are twice as wide as Latin ones, which a picture's layout has to allow for.
"""

import pytest

from tests.book.conftest import LAPTOP_SIZE, PHONE_SIZE
from tests.prerequisites import skip_or_fail
from tests.tiers import sweep
from tests.website.test_editions import LESSONS

pytestmark = pytest.mark.browser

MOMENTS = 5
SIZES = {"small phone": (360, 800), "phone": PHONE_SIZE, "laptop": LAPTOP_SIZE}
HAS_FONT_SCRIPT = """
const pen = new OffscreenCanvas(1, 1).getContext("2d");
const height = (character) => pen.measureText(character).actualBoundingBoxAscent;
return height("一") < height("国");
"""
# Moves each replay to some moments, and returns what is wrong with the labels.
INSPECT_SCRIPT = """
const [moments, done] = arguments;
const painted = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
const problems = new Set();

// A tall picture scrolls in a box of its own, which hides the labels that are below that box.
function isScrolledAway(svg, top, picture) {
  for (let box = svg.parentElement; box !== picture; box = box.parentElement) {
    const scrolls = getComputedStyle(box).overflowY === "auto";
    if (scrolls && top >= box.getBoundingClientRect().bottom) return true;
  }
  return false;
}

function labelsOf(picture) {
  return [...picture.querySelectorAll("svg text")]
    // A message passes over other things on its way.
    .filter((text) => text.getBoundingClientRect().width && !text.closest(".rl-net-message"))
    .filter((text) => text.checkVisibility({ opacityProperty: true, visibilityProperty: true }))
    .map((text) => {
      const { left, right, top, bottom } = text.getBoundingClientRect();
      const { a, b } = text.getScreenCTM();
      // A line's box is higher than its letters.
      const slack = parseFloat(getComputedStyle(text).fontSize) * Math.hypot(a, b) / 4;
      const [x, y] = Math.abs(b) > Math.abs(a) ? [slack, 1] : [1, slack];
      const svg = text.ownerSVGElement;
      const frame = getComputedStyle(svg).overflow === "visible" ? picture : svg;
      return {
        text: text.textContent, frame: frame.getBoundingClientRect(),
        isSlanted: Math.abs(a * b) > 0.01, svg, isHidden: isScrolledAway(svg, top, picture),
        left: left + x, right: right - x, top: top + y, bottom: bottom - y,
      };
    });
}

function inspect(picture) {
  const labels = labelsOf(picture);
  for (const one of labels) {
    if (one.left < one.frame.left || one.right > one.frame.right) {
      problems.add(`${one.text} is cut off`);
    }
    for (const side of picture.querySelectorAll(".rl-net-side")) {
      const { left, right, top, bottom } = side.getBoundingClientRect();
      const isOnBorder = [left, right].some((x) => one.left - 3 < x && x < one.right + 3);
      const isOnFloor = one.top < bottom && bottom < one.bottom + 4;
      if (isOnFloor || (isOnBorder && one.top < bottom && top < one.bottom)) {
        problems.add(`${one.text} touches a border`);
      }
    }
    for (const other of labels) {
      if (other === one || (one.isSlanted && other.isSlanted)) continue;
      if (one.svg !== other.svg && (one.isHidden || other.isHidden)) continue;
      if (one.left < other.right && other.left < one.right
          && one.top < other.bottom && other.top < one.bottom) {
        problems.add([one.text, other.text].sort().join(" overlaps "));
      }
    }
  }
}

(async () => {
  for (const details of document.querySelectorAll("details")) details.open = true;
  for (const one of document.querySelectorAll(".lab-waits")) one.classList.remove("lab-waits");
  for (const picture of document.querySelectorAll(".redislab-view, .lab-chart")) {
    picture.scrollIntoView({ behavior: "instant" });
    await painted();
    const slider = picture.querySelector(".rl-slider");
    for (let moment = 0; moment < (slider ? moments : 1); moment += 1) {
      if (slider) {
        slider.value = +slider.min + (slider.max - slider.min) * moment / (moments - 1);
        slider.dispatchEvent(new Event("input", { bubbles: true }));
      }
      await painted();
      inspect(picture);
    }
  }
  done([...problems]);
})();
"""


@pytest.fixture(autouse=True)
def chinese_font(reader):
    """Skip the test if the browser draws placeholder boxes, which are narrower than characters."""
    if not reader.run(HAS_FONT_SCRIPT):
        skip_or_fail("no Chinese font is installed (apt install fonts-noto-cjk)")


@pytest.fixture(autouse=True)
def reduced_motion(reader):
    """Make nodes jump to their places, because they pass each other when they glide."""
    features = [{"name": "prefers-reduced-motion", "value": "reduce"}]
    reader.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})


@pytest.mark.translated
@pytest.mark.parametrize("size", sweep(SIZES, always=["small phone"]))
@pytest.mark.parametrize("page", sweep(["book/welcome", *LESSONS], always=["book/welcome"]))
def test_no_label_overlaps_or_is_cut_off(reader, page, size):
    reader.open(f"zh/{page}.html", size=SIZES[size])
    assert reader.browser.execute_async_script(INSPECT_SCRIPT, MOMENTS) == []


def test_oversized_labels_are_found(reader):
    reader.open("zh/book/welcome.html", size=PHONE_SIZE)
    style = "<style>svg text { font-size: 60px !important }</style>"
    reader.run("document.head.insertAdjacentHTML('beforeend', arguments[0])", style)
    problems = " ".join(reader.browser.execute_async_script(INSPECT_SCRIPT, MOMENTS))
    assert "overlaps" in problems
    assert "is cut off" in problems
