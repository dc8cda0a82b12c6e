"""Let a student's function use a lab in another process. Start with `function_host.py`.

The function gets the proxies of `standins.py`, which send the requests of `messages.py`.
`application_standins.py` adds what a `get` and an `update` need, and
`shared_state.py` notices what their servers share nonetheless.
"""
