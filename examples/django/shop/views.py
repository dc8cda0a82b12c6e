"""POST adds a review to a product, and GET returns its rating."""

from django.core.cache import cache
from django.db import transaction
from django.db.models import F
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404

from shop.models import Product


def buggy_rating(request: HttpRequest, pk: int) -> HttpResponse:
    product = get_object_or_404(Product, pk=pk)
    if request.method == "POST":
        product.reviews.create(stars=request.POST["stars"])
        cache.delete(f"rating:{pk}")
        return HttpResponse(status=201)
    # The bug: a reader that computed the old rating can store it after that delete.
    return HttpResponse(cache.get_or_set(f"rating:{pk}", product.rating))


def fixed_rating(request: HttpRequest, pk: int) -> HttpResponse:
    product = get_object_or_404(Product, pk=pk)
    if request.method == "POST":
        with transaction.atomic():
            product.reviews.create(stars=request.POST["stars"])
            Product.objects.filter(pk=pk).update(version=F("version") + 1)
        return HttpResponse(status=201)
    # The fix: the key has the product's version, so nobody asks for an old rating again.
    return HttpResponse(cache.get_or_set(f"rating:{pk}:{product.version}", product.rating))
