from django.urls import path

from shop import views

urlpatterns = [
    path("buggy/<int:pk>/rating", views.buggy_rating),
    path("fixed/<int:pk>/rating", views.fixed_rating),
]
