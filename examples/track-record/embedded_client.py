"""The client of embedded.py. It believes a database that reports a write as failed, unless ERRORS is "unknown"."""
import json
import os
import socket

from protocol import NotDone, serve


def perform(request: dict) -> list[str] | None:
    with socket.create_connection(request["address"].split(":")) as connection, connection.makefile("rw") as stream:
        print(request.get("value", ""), file=stream, flush=True)
        reply = json.loads(stream.readline())
    if "error" in reply:
        raise (Exception if os.environ.get("ERRORS") == "unknown" else NotDone)(reply["error"])
    return reply["result"]


serve(perform)
