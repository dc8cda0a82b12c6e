"""Parse the text of `INFO` and `CLUSTER INFO`."""


def parse_info(text: str) -> dict[str, str]:
    """Return the `name:value` fields, whose values stay text. Headings are left out."""
    pairs = (line.partition(":") for line in text.splitlines())
    return {name: value for name, colon, value in pairs if colon}
