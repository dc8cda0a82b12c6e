"""`python -m redislab`: the command line of `redislab.cli`."""

import sys

from redislab.cli import main

if __name__ == "__main__":
    sys.exit(main())
