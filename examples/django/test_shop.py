import pytest
from django.db import transaction
from django.test import Client
from shop.leased import ratings
from shop.models import Product

# Each request runs in its own thread, which only sees what has been committed.
pytestmark = pytest.mark.django_db(transaction=True)
BUGGY = pytest.param("buggy", marks=pytest.mark.xfail(raises=AssertionError))


def create_product():
    Product.objects.all().delete()
    Product.objects.create(pk=1).reviews.create(stars=5)


@pytest.mark.parametrize("version", [BUGGY, "fixed", "leased"])
def test_a_review_changes_the_rating_in_every_order(version, find_race):
    url = f"/{version}/1/rating"

    def reader():
        Client().get(url)

    def reviewer():
        Client().post(url, {"stars": 1})

    def check():
        assert Client().get(url).text == "3.0", "the rating is stale"

    # With a version in the key, a review only changes the database.
    find_race(reader, reviewer, setup=create_product, check=check, all_use_redis=False)


def test_the_fix_holds_when_a_failover_loses_writes(client, partition, failover):
    create_product()
    assert client.get("/fixed/1/rating").text == "5.0"
    with partition("replicas"):
        client.post("/fixed/1/rating", {"stars": 1})
        assert client.get("/fixed/1/rating").text == "3.0"  # cached, but not on the replica
        failover()
    assert client.get("/fixed/1/rating").text == "3.0"


def test_the_rating_is_invalidated_only_after_the_commit(client):
    create_product()
    assert client.get("/leased/1/rating").text == "5.0"
    with transaction.atomic():
        client.post("/leased/1/rating", {"stars": 1})
        assert ratings.redis.exists("ratings:1")
    assert client.get("/leased/1/rating").text == "3.0"


def test_a_rollback_keeps_the_cached_rating(client, django_assert_num_queries):
    create_product()
    assert client.get("/leased/1/rating").text == "5.0"
    with transaction.atomic():
        assert client.post("/leased/1/rating", {"stars": 1}).status_code == 201
        transaction.set_rollback(True)
    with django_assert_num_queries(0):
        assert client.get("/leased/1/rating").text == "5.0"


def test_an_uncommitted_review_is_never_cached(client):
    create_product()
    with transaction.atomic():
        client.post("/leased/1/rating", {"stars": 1})
        with pytest.raises(RuntimeError, match="transaction"):
            ratings.get("1")
        transaction.set_rollback(True)
    assert client.get("/leased/1/rating").text == "5.0"


@pytest.mark.parametrize("is_cached", [False, True])
def test_a_read_in_a_transaction_fails_before_other_threads_can_share_it(is_cached):
    create_product()
    if is_cached:
        ratings.get("1")
    lookups = dict(ratings.counts)
    with transaction.atomic(), pytest.raises(RuntimeError):
        ratings.get("1")
    assert ratings.counts == lookups
