"""The READMEs' animations, and the command that records them."""

import io

import pytest
from PIL import Image

from book.tools import picture
from tests.book.conftest import ROOT


def check_animations(folder):
    for name in picture.PICTURES.values():
        assert (folder / name).stat().st_size < 1_000_000
        with Image.open(folder / name) as image:
            assert (image.format, image.width, image.info["loop"]) == ("GIF", picture.WIDTH, 0)
            assert image.n_frames > 100


def test_the_pictures_are_looping_animations_under_a_megabyte():
    check_animations(ROOT / "book" / "images")


def test_the_animation_runs_from_the_last_healthy_caption_to_the_result():
    moments = picture.moments([(0, 2.9), (3, 5.9), (6, 6.1), (6.2, 8.9), (9, 9)], killed_at=6)
    assert moments == sorted(moments)
    starts = [start for start, _, _ in moments]
    assert set(starts) == {3, 6, 6.2, 9}
    assert starts.count(6) == starts.count(6.2) == picture.FRAMES_PER_CAPTION
    assert starts.count(9) == 1


def test_the_animation_rests_on_its_last_frame_and_is_refused_if_too_large(monkeypatch):
    frames = [Image.new("RGB", (8, 8), "white") for _ in range(2)]
    frames[-1].putpixel((0, 0), (255, 0, 0))
    with Image.open(io.BytesIO(picture.encode(frames))) as image:
        image.seek(1)
        assert image.info["duration"] == picture.LAST_FRAME_MS
    monkeypatch.setattr(picture, "BYTES_MAX", 10)
    with pytest.raises(picture.PictureError, match="the limit is 10"):
        picture.encode(frames)


def test_without_a_website_the_command_says_how_to_build_one(tmp_path, capsys):
    assert picture.main(["--site", str(tmp_path), "--output", str(tmp_path)]) == 1
    assert "make site EDITIONS=all" in capsys.readouterr().err


@pytest.mark.site
@pytest.mark.browser
@pytest.mark.timeout(600)
@pytest.mark.exhaustive
def test_the_command_records_every_edition(site, tmp_path):
    assert picture.main(["--site", str(site), "--output", str(tmp_path)]) == 0
    check_animations(tmp_path)
