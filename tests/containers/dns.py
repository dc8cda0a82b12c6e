"""A name server for test pods. Usage: dns.py ZONE_FILE

The file is read for every query: {"addresses": {name: address}, "delay_s": seconds}.
"""

import json
import socket
import struct
import sys
import threading
from pathlib import Path

HEADER_SIZE = 12
TYPE_A = b"\0\1"
FOUND, NO_SUCH_NAME = 0x8580, 0x8583


def answer(query: bytes, addresses: dict[str, str]) -> bytes:
    labels, end = [], HEADER_SIZE
    while size := query[end]:
        labels.append(query[end + 1 : end + 1 + size].decode())
        end += 1 + size
    address = addresses.get(".".join(labels))
    record = b""
    if address and query[end + 1 : end + 3] == TYPE_A:
        # A pointer to the question's name, the type, the class, the TTL and the size.
        record = struct.pack("!HHHIH", 0xC000 + HEADER_SIZE, 1, 1, 0, 4) + socket.inet_aton(address)
    header = struct.pack("!5H", FOUND if address else NO_SUCH_NAME, 1, bool(record), 0, 0)
    return query[:2] + header + query[HEADER_SIZE : end + 5] + record


def serve(zone_file: Path) -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", 53))
        print("ready", flush=True)  # noqa: T201
        while True:
            query, client = server.recvfrom(512)
            zone = json.loads(zone_file.read_text(encoding="utf-8"))
            reply = answer(query, zone["addresses"])
            threading.Timer(zone["delay_s"], server.sendto, (reply, client)).start()


if __name__ == "__main__":
    serve(Path(sys.argv[1]))
