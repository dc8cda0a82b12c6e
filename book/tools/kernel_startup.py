"""What every kernel of `make lab` and Binder runs first, so that hints survive a restart."""

from redislab import explain_errors

explain_errors()
