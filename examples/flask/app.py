"""A page that Flask-Caching keeps in Redis, and renders by itself when Redis fails."""

import os
from datetime import UTC, datetime

from flask import Flask
from flask_caching import Cache

app = Flask(__name__)
app.config["CACHE_TYPE"] = "RedisCache"
app.config["CACHE_REDIS_URL"] = os.environ["REDIS_URL"]

# The bug: the fallback needs an error, and a Redis that hangs doesn't send one.
buggy_cache = Cache(app)

# The fix: timeouts that turn silence into an error while the visitor is still there.
TIMEOUTS = {"socket_timeout": 0.5, "socket_connect_timeout": 0.5}
fixed_cache = Cache(app, config={"CACHE_OPTIONS": TIMEOUTS})


def render_news() -> str:
    return f"The news at {datetime.now(UTC)}"


@app.get("/buggy/news")
@buggy_cache.cached(timeout=60)
def buggy_news() -> str:
    return render_news()


@app.get("/fixed/news")
@fixed_cache.cached(timeout=60)
def fixed_news() -> str:
    return render_news()
