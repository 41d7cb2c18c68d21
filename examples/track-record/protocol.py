"""The loop of a long-lived client: one request on each line of standard input, and one line in reply."""
import json
import sys
from typing import Any, Callable


class NotDone(Exception):
    """The operation certainly had no effect."""


def serve(perform: Callable[[dict], Any]) -> None:
    for line in sys.stdin:
        request = json.loads(line)
        try:
            reply = {"outcome": "ok", "result": perform(request)}
        except Exception as error:
            reply = {"outcome": "failed" if isinstance(error, NotDone) else "unknown", "error": str(error)}
        print(json.dumps({"id": request["id"], **reply}), flush=True)
