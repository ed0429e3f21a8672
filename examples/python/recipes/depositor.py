"""depositor.py RECIPE FILE ACCOUNT runs a recipe in its framework. bank_test.go describes its input and output."""

from __future__ import annotations

import asyncio
import os
import runpy
import sys
from collections.abc import Callable
from importlib import import_module
from typing import Any
from urllib.parse import urlsplit

import lockd
from lockd import fence

RECIPE, FILE, ACCOUNT = sys.argv[1:]
DATABASE = urlsplit(os.environ["DATABASE_URL"])
ATOMIC_REQUESTS = "ATOMIC_REQUESTS" in RECIPE

stop_at = ""
urlpatterns: list[object] = []


def reach(moment: str) -> None:
    if moment == stop_at:
        print("reached", flush=True)
        sys.stdin.readline()


def reach_statement(statement: str) -> None:
    if "balance" in statement:
        reach("read" if statement.startswith("SELECT") else "write")


def reach_before(moment: str, owner: object, name: str) -> None:
    function = getattr(owner, name)

    def wrapper(*arguments: object) -> object:
        reach(moment)
        return function(*arguments)

    setattr(owner, name, wrapper)


def configure_django() -> None:
    import_module("pymysql").install_as_MySQLdb()
    database = {
        "ENGINE": "django.db.backends." + DATABASE.scheme.partition("+")[0],
        "HOST": DATABASE.hostname,
        "PORT": DATABASE.port,
        "USER": DATABASE.username,
        "NAME": DATABASE.path[1:],
        "ATOMIC_REQUESTS": ATOMIC_REQUESTS,
    }
    settings = import_module("django.conf").settings
    settings.configure(DATABASES={"default": database}, ROOT_URLCONF=__name__, SECRET_KEY="test")
    import_module("django").setup()


def with_django() -> Callable[[], object]:
    def intercept(execute: Callable[..., object], statement: str, *rest: object) -> object:
        reach_statement(statement)
        return execute(statement, *rest)

    configure_django()
    connection, models = import_module("django.db").connection, import_module("django.db.models")
    connection.execute_wrappers.append(intercept)
    reach_before("commit", connection, "commit")

    class Account(models.Model):  # type: ignore[name-defined,misc]
        balance = models.BigIntegerField()

        class Meta:
            app_label, db_table = "bank", "account"

    view = runpy.run_path(FILE, {"Account": Account})["deposit"]
    urlpatterns.append(import_module("django.urls").path("<int:account_id>", view))
    client = import_module("django.test").Client()
    return lambda: client.post("/" + ACCOUNT).json()


def with_sqlalchemy() -> Callable[[], object]:
    sql, orm = import_module("sqlalchemy"), import_module("sqlalchemy.orm")
    sql.event.listen(sql.engine.Engine, "before_cursor_execute", lambda *event: reach_statement(event[2]))
    sql.event.listen(sql.engine.Engine, "commit", lambda _: reach("commit"))

    class Account(orm.declarative_base()):  # type: ignore[misc]
        __tablename__ = "account"
        id = sql.Column(sql.Integer, primary_key=True)
        balance = sql.Column(sql.BigInteger)

    def load(sessions: object) -> Callable[[], Any]:
        deposit = runpy.run_path(FILE, {"Account": Account, "Session": sessions})["deposit"]
        return lambda: deposit(int(ACCOUNT))

    if "asyncio" not in RECIPE:
        return load(orm.sessionmaker(sql.create_engine(DATABASE.geturl())))
    extension, loop = import_module("sqlalchemy.ext.asyncio"), asyncio.new_event_loop()
    deposit = load(orm.sessionmaker(extension.create_async_engine(DATABASE.geturl()), class_=extension.AsyncSession))
    return lambda: loop.run_until_complete(deposit())


def attempt(deposit: Callable[[], object]) -> str:
    try:
        deposit()
    except fence.Stale:
        return "stale"
    except lockd.Lost:
        return "rolled back" if ATOMIC_REQUESTS else "deposited"
    return "deposited"


reach_before("call", fence, "raise_mark")
recipe = with_django() if "Django" in RECIPE else with_sqlalchemy()
for line in sys.stdin:
    stop_at = line.strip()
    print(attempt(recipe), flush=True)
