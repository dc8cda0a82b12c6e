from django.db import models


class Product(models.Model):
    version = models.IntegerField(default=0)  # only the fix needs this

    def rating(self) -> float | None:
        """Run the slow query that is worth caching."""
        return self.reviews.aggregate(rating=models.Avg("stars"))["rating"]


class Review(models.Model):
    product = models.ForeignKey(Product, models.CASCADE, related_name="reviews")
    stars = models.IntegerField()
