# Runs what `make lint` runs, with the tools of .venv, so that a commit needs no network
# once `make lint` has run.
#
#     make venv-test && .venv/bin/pre-commit install
default_install_hook_types: [pre-commit]
fail_fast: false
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --quiet --force-exclude
        language: system
        types_or: [python, pyi]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --quiet --check --force-exclude
        language: system
        types_or: [python, pyi]
      - id: mypy
        name: mypy
        entry: .venv/bin/mypy --no-error-summary
        language: system
        types: [python]
        pass_filenames: false
      - id: import-linter
        name: import-linter
        entry: .venv/bin/lint-imports --no-cache
        language: system
        files: ^(redislab/.*\.py|\.importlinter)$
        pass_filenames: false
      - id: javascript
        name: ESLint and tsc
        entry: .venv/bin/python -m book.tools.jslint
        language: system
        files: \.[cm]?js$
        pass_filenames: false
      - id: conventions
        name: project conventions
        entry: .venv/bin/python -m pytest -q --no-header tests/conventions
        language: system
        pass_filenames: false
