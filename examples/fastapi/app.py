"""Sessions that are cached in Redis, and a logout that has to stay a logout."""

import os
import secrets
from typing import Annotated

from fastapi import Cookie, FastAPI, HTTPException, Response
from redis.asyncio import Redis
from redis.asyncio.retry import Retry
from redis.backoff import ExponentialBackoff

SESSION_SECONDS = 3600

app = FastAPI()
redis = Redis.from_url(os.environ["REDIS_URL"], retry=Retry(ExponentialBackoff(), 3))


@app.post("/login")
async def login(user: str, response: Response) -> None:
    session = secrets.token_urlsafe()  # a real application checks a password first
    await redis.set(f"session:{session}", user, ex=SESSION_SECONDS)
    response.set_cookie("session", session, httponly=True)


@app.get("/me")
async def me(session: Annotated[str, Cookie()]) -> str:
    if user := await redis.get(f"session:{session}"):
        return user.decode()
    raise HTTPException(401)


@app.post("/buggy/logout")
async def buggy_logout(session: Annotated[str, Cookie()]) -> None:
    # The bug: the master replies before its replica knows, so a failover can undo the delete.
    await redis.delete(f"session:{session}")


@app.post("/fixed/logout")
async def fixed_logout(session: Annotated[str, Cookie()]) -> None:
    # The fix: report success only once the replica has the change. WAIT covers the writes of its
    # own connection, hence the pipeline. Unlike DEL, SET is still a write on a second attempt.
    pipe = redis.pipeline(transaction=False)
    pipe.set(f"session:{session}", "", ex=SESSION_SECONDS).wait(num_replicas=1, timeout=2000)
    _, replicas = await pipe.execute()
    if replicas < 1:
        raise HTTPException(503, "You may still be logged in. Please try again.")
