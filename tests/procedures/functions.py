"""The shell functions that the guide installs."""

from book.tools.shell_functions import joined

FUNCTIONS = joined()
