from django.urls import path

from shop import leased, views

urlpatterns = [
    path("buggy/<int:pk>/rating", views.buggy_rating),
    path("fixed/<int:pk>/rating", views.fixed_rating),
    path("leased/<int:pk>/rating", leased.rating),
]
