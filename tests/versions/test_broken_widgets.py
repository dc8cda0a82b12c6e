"""A view shows its replay if the host's widget packages are installed but don't work."""

import sys

from redislab import SingleLab


def test_view_shows_its_replay_and_the_error(tmp_path, monkeypatch):
    (tmp_path / "anywidget.py").write_text("raise AttributeError('no <comm>')", encoding="utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    for name in ("anywidget", "redislab.views.core.widget"):
        monkeypatch.delitem(sys.modules, name, raising=False)
    with SingleLab() as lab:
        view = lab.view()
        bundle = view.bundle()
        assert bundle["text/html"].startswith(view.html)
    assert set(bundle) == {"text/plain", "text/html"}
    assert "AttributeError: no &lt;comm&gt;</code>" in bundle["text/html"]
