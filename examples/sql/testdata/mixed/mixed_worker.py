"""The Python worker of mixed_test.go: mixed_worker.py raise_mark|SQLGuard."""
# mypy: disable-error-code="import"

import os
import sys
from typing import Any
from urllib.parse import urlsplit

import psycopg
import pymysql
from lockd import fence


def connect() -> Any:
    url = urlsplit(os.environ["LOCKD_TEST_DATABASE"])
    if url.scheme == "mysql":
        return pymysql.connect(host=url.hostname, port=url.port or 0, user=url.username, database=url.path[1:])
    return psycopg.connect(url.geturl())


def lengthen(cursor: Any) -> None:
    cursor.execute("SELECT body FROM document")
    cursor.execute("UPDATE document SET body = %s", [cursor.fetchone()[0] + "p"])


def lengthen_under(connection: Any, token: int) -> None:
    if sys.argv[1] == "SQLGuard":
        fence.SQLGuard(connection).run("report", token, lengthen)
    else:
        fence.raise_mark(connection, "report", token)
        lengthen(connection.cursor())
        connection.commit()


def main() -> None:
    connection = connect()
    for line in sys.stdin:
        try:
            lengthen_under(connection, int(line))
            print("committed", flush=True)
        except fence.Stale:
            connection = connect()  # raise_mark has closed it
            print("stale", flush=True)


if __name__ == "__main__":
    main()
