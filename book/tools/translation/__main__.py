"""List, update and check the translations of the book.

After the English has changed, `missing` lists what appears in English with a mark. `update` adds
those texts to the .po files, where you translate them, and `check` compares the result with the
English. To start a new language, run `update` with its code.
"""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

from babel import Locale, UnknownLocaleError

from book.tools.translation import catalogs, shared_strings
from book.tools.translation.sources import Message, catalog_sources
from redislab import paths
from redislab.i18n.catalog import CatalogError


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command, and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m book.tools.translation", description=__doc__)
    parser.add_argument("command", choices=("missing", "update", "check"))
    parser.add_argument("languages", nargs="*", help="codes such as zh; by default, all")
    parser.add_argument(
        "--root", type=paths.expand, default=Path.cwd(), help="the project's folder"
    )
    options = parser.parse_args(arguments)
    known = sorted(each.parent.name for each in options.root.glob("redislab/locale/*/python.po"))
    failed = False
    for language in options.languages or known:
        if language not in known and options.command != "update":
            parser.error(f"there are no catalogs for {language!r}; `update {language}` starts them")
        try:
            failed |= _run(options.command, options.root, language)
        except (CatalogError, UnknownLocaleError, ValueError) as problem:
            parser.exit(2, f"{language}: {problem}\n")
    return int(failed)


def _run(command: str, root: Path, language: str) -> bool:
    """Run a command for one language, and return whether a check has failed."""
    package = catalogs.read(root / "redislab" / "locale" / language / "python.po")
    locale = package.headers.get("Language") or str(Locale.parse(language.replace("-", "_")))
    total = missing = wrong = 0
    for path, find in catalog_sources(root, language).items():
        messages, name = list(find()), path.relative_to(root).as_posix()
        catalog = catalogs.read(path)
        lacking = catalogs.missing(catalog, messages)
        total += len({(each.text, catalogs.shared_context(each)) for each in messages})
        missing += len(lacking)
        if command == "update":
            catalogs.write(path, catalogs.updated(path, messages, locale))
        elif command == "missing":
            for message in lacking:
                print(f"{name}: {_excerpt(message)}")
        else:
            for message, problem in catalogs.problems(catalog, messages):
                wrong += 1
                print(f"{name}: {_excerpt(message)}\n    The translation {problem}.")
    if command == "check":
        for path, text, reason in shared_strings.problems(root, language):
            wrong += 1
            print(f"{path.relative_to(root).as_posix()}: {text}\n    The string {reason}.")
    checked = f", and {wrong:,} disagree with the English" if command == "check" else ""
    print(f"{language}: {total - missing:,} of {total:,} texts are translated{checked}.")
    return wrong > 0


def _excerpt(message: Message) -> str:
    text = " ".join(message.text.split())
    return text if len(text) <= 80 else f"{text[:79]}…"


if __name__ == "__main__":
    sys.exit(main())
