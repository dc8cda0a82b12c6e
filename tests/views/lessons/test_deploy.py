"""The opening lab of lesson 7.13."""

from redislab.views.lessons.deploy import NEW_KEY, DeployView


def test_only_the_new_worker_can_delete_both_keys():
    view = DeployView()
    view.deploy()
    assert "change and delete both" not in view.recorder.last.state["unavailable"]
    view.roll_back()
    assert "change and delete both" in view.recorder.last.state["unavailable"]

    view.change_price(deletes_both=True)  # as a stored link may
    assert "deletes only its own key" in view.recorder.last.state["caption"]
    assert view.copies[NEW_KEY] == 40
