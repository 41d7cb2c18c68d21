"""Transactions with the driver's defaults, or with the connection string's options in OPTIONS."""
import os
import sys
from functools import cache

from protocol import NotDone, serve
from pymongo import MongoClient
from pymongo.errors import PyMongoError


@cache
def connect(addresses: str) -> MongoClient:
    return MongoClient(f"mongodb://{addresses}/?{os.environ.get('OPTIONS', '')}", replicaSet="db", serverSelectionTimeoutMS=1000)


def perform(request: dict) -> list[list[str]]:
    client, lists = connect(",".join(request["addresses"])), []
    with client.start_session() as session, session.start_transaction():
        try:
            for action, key, *value in request["steps"]:
                if action == "read":
                    lists.append((client.test.lists.find_one(key, session=session) or {}).get("list"))
                else:
                    client.test.lists.update_one({"_id": key}, {"$push": {"list": value[0]}}, upsert=True, session=session)
        except PyMongoError as error:
            # The commit is sent only after this block.
            raise NotDone(error)
    return lists


def set_up(addresses: str) -> None:
    members = [{"_id": n, "host": host, "priority": 1 if n else 2} for n, host in enumerate(sorted(addresses.split(",")))]
    admin = MongoClient(members[0]["host"], directConnection=True).admin
    if "setName" not in admin.command("isMaster"):
        admin.command("replSetInitiate", {"_id": "db", "members": members})
    # Any member can win the first election. The first node then takes over by its priority, and Steppe repeats the setup.
    if not admin.command("isMaster")["ismaster"]:
        sys.exit("the first node is not the primary yet")
    # Before 4.4, a transaction cannot create its collection.
    MongoClient(addresses, replicaSet="db", w=len(members)).test.lists.insert_one({})


if sys.argv[1:] == ["setup"]:
    set_up(os.environ["STEPPE_ADDRS"])
else:
    serve(perform)
