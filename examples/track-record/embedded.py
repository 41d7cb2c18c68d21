"""Serves a set that is kept in an embedded database. An empty line reads all values, and any other line is added."""
import json
import os
import socket
import sqlite3
import sys
from contextlib import suppress


class Sqlite:
    def __init__(self) -> None:
        self.db = sqlite3.connect("data.db", isolation_level=None)
        if os.environ["SETTING"]:
            self.db.execute(f"pragma {os.environ['SETTING']}")
        self.db.execute("create table if not exists orders (id text)")

    def add(self, value: str) -> None:
        self.db.execute("insert into orders values (?)", [value])

    def read(self) -> list[str]:
        return [value for (value,) in self.db.execute("select id from orders")]


class LevelDb:
    def __init__(self) -> None:
        import plyvel

        self.db = plyvel.DB("data", create_if_missing=True)

    def add(self, value: str) -> None:
        self.db.put(value.encode(), b"", sync=True)

    def read(self) -> list[str]:
        return [key.decode() for key, _ in self.db]


store = {"sqlite": Sqlite, "leveldb": LevelDb}[sys.argv[1]]()
server = socket.create_server((os.environ["NOMAD_IP_db"], int(os.environ["NOMAD_PORT_db"])))
while True:
    reply = {}
    # A client that has timed out is gone.
    with suppress(ConnectionError), server.accept()[0] as connection, connection.makefile("rw") as stream:
        value = stream.readline().strip()
        try:
            reply = {"result": store.add(value) if value else store.read()}
        except Exception as error:
            reply = {"error": str(error)}
        print(json.dumps(reply), file=stream, flush=True)
    # After an error, a database has to be opened again.
    if "error" in reply:
        sys.exit(reply["error"])
