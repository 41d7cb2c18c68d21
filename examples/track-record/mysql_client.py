"""Transactions at the server's default isolation level."""
from functools import cache

import pymysql
from protocol import NotDone, serve
from pymysql.constants.ER import LOCK_DEADLOCK

APPEND = "insert into lists values (%s, %s) as new on duplicate key update list = concat(lists.list, ' ', new.list)"


@cache
def connect(address: str) -> pymysql.Connection:
    host, port = address.split(":")
    return pymysql.connect(host=host, port=int(port), user="test", database="test")


def perform(request: dict) -> list[list[str]]:
    connection, lists = connect(request["address"]), []
    try:
        cursor = connection.cursor()
        for action, *arguments in request["steps"]:
            cursor.execute(APPEND if action == "append" else "select list from lists where name = %s", arguments)
            if action == "read":
                lists.append([value for (row,) in cursor for value in row.split()])
        connection.commit()
        return lists
    except pymysql.Error as error:
        if error.args[0] == LOCK_DEADLOCK:
            raise NotDone(error)
        connect.cache_clear()
        raise


serve(perform)
