"""Lose the reply to each command of a request in turn, below redis-py's retries."""

from itertools import count

import redis


class LossyClient:
    """A redis-py client with the default settings, whose connection can break at a reply.

    Attributes:
        client: The client, for the lab's only server.
    """

    def __init__(self, lab, **options):
        address = lab.client().get_connection_kwargs()
        self.client = redis.Redis(address["host"], address["port"], **options)
        self._on_reply = lambda: None
        owner = self

        class Connection(redis.Connection):
            def read_response(self, *args, **kwargs):
                reply = super().read_response(*args, **kwargs)
                owner._on_reply()
                return reply

        self.client.connection_pool.connection_class = Connection

    def close(self):
        self.client.close()

    def lose_each_reply(self, reset, request, meanwhile):
        """Run `reset` and `request` once for each reply, and yield after each run.

        `meanwhile` runs after Redis has run the command, and before the client can send it again.
        """
        for chosen in count():
            reset()
            self.client.ping()  # so that the handshake's replies don't count
            replies = count()

            def on_reply(replies=replies, chosen=chosen):
                if next(replies) == chosen:
                    meanwhile()
                    raise redis.ConnectionError("the reply is lost")

            self._on_reply = on_reply
            try:
                request()
            finally:
                self._on_reply = lambda: None
            if next(replies) <= chosen:
                return
            yield
