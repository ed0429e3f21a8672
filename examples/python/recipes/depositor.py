"""depositor.py RECIPE FILE ACCOUNT runs a recipe in its framework. bank_test.go describes its input and output."""

from __future__ import annotations

import asyncio
import contextlib
import os
import pathlib
import queue
import sys
import traceback
import uuid
from collections.abc import Callable
from importlib import import_module
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import lockd
from lockd import fence

RECIPE, FILE, ACCOUNT = sys.argv[1:]
DATABASE = urlsplit(os.environ["DATABASE_URL"])

stop_at = last = ""  # moments
urlpatterns: list[object] = []
running = contextlib.ExitStack()


class Application(NamedTuple):
    create_fence: Callable[[], object]
    deposit: Callable[[str], object]  # takes the deposit's ID, and returns when an attempt has succeeded


def reach(moment: str, only_after: str = "") -> None:
    global stop_at, last
    if only_after and only_after != last:
        return
    last = moment
    if moment == stop_at:
        stop_at = ""
        print("reached", flush=True)
        sys.stdin.readline()


def reach_statement(statement: str) -> None:
    if "balance" in statement and last != "work" and statement.startswith("SELECT"):
        reach("read")
    elif "balance" in statement and statement.startswith("UPDATE"):
        reach("write")


def before(moment: str, function: Callable[..., object]) -> Callable[..., object]:
    def wrapper(*arguments: object) -> object:
        reach(moment)
        return function(*arguments)

    return wrapper


def load(**given: object) -> dict[str, Any]:
    recipe: dict[str, Any] = {"__name__": "bank.models", **given}
    exec(pathlib.Path(FILE).read_text(), recipe)  # noqa: S102
    if "slow_work" in recipe:
        recipe["slow_work"] = before("work", recipe["slow_work"])
    return recipe


def report(error: BaseException) -> None:
    traceback.print_exception(type(error), error, error.__traceback__)
    kind = "stale" if isinstance(error, fence.Stale) else "lost" if isinstance(error, lockd.Lost) else "failed"
    print(kind, flush=True)


def retried(attempt: Callable[[], object]) -> Callable[[str], None]:
    def deposit(_: str) -> None:
        while True:
            try:
                attempt()
                return
            except Exception as error:  # noqa: BLE001 - a queue retries every error
                report(error)

    return deposit


def configure_django() -> None:
    import_module("pymysql").install_as_MySQLdb()
    database = {
        "ENGINE": "django.db.backends." + DATABASE.scheme.partition("+")[0],
        "HOST": DATABASE.hostname,
        "PORT": DATABASE.port,
        "USER": DATABASE.username,
        "NAME": DATABASE.path[1:],
        "ATOMIC_REQUESTS": True,
    }
    application = pathlib.Path(FILE).with_name("bank")  # to which the recipe's model belongs
    application.mkdir(exist_ok=True)
    sys.path.append(str(application.parent))
    settings = import_module("django.conf").settings
    settings.configure(DATABASES={"default": database}, INSTALLED_APPS=["bank"], ROOT_URLCONF=__name__, SECRET_KEY="a")
    import_module("django").setup()


def intercept_django() -> None:
    cursor = import_module("django.db.backends.utils").CursorWrapper
    connection = import_module("django.db.backends.base.base").BaseDatabaseWrapper
    execute, commit = cursor.execute, connection.commit

    def intercept_execute(self: object, statement: str, *rest: object) -> object:
        reach_statement(statement)
        return execute(self, statement, *rest)

    def intercept_commit(self: object) -> None:
        reach("commit", only_after="write")
        commit(self)
        reach("release", only_after="commit")

    cursor.execute, connection.commit = intercept_execute, intercept_commit


def with_django() -> Application:
    configure_django()
    intercept_django()
    models = import_module("django.db.models")

    class Account(models.Model):  # type: ignore[name-defined,misc]
        balance = models.BigIntegerField()

        class Meta:
            app_label, db_table = "bank", "account"

    class Deposit(models.Model):  # type: ignore[name-defined,misc]
        id = models.CharField(max_length=36, primary_key=True)

        class Meta:
            app_label, db_table = "bank", "deposit"

    recipe = load(Account=Account, Deposit=Deposit)

    def create_fence() -> None:
        with import_module("django.db").connection.schema_editor() as editor:
            editor.create_model(recipe["Fence"])

    return Application(create_fence, (as_task if "Celery" in RECIPE else as_view)(recipe["deposit"]))


def as_view(view: object) -> Callable[[str], object]:
    urlpatterns.append(import_module("django.urls").path("<int:account_id>", view))
    client = import_module("django.test").Client()
    return retried(lambda: client.post("/" + ACCOUNT).json())


def as_task(task: Any) -> Callable[[str], object]:
    celery = import_module("celery").Celery(broker="memory://")
    celery.conf.update(broker_transport_options={"polling_interval": 0.005}, worker_prefetch_multiplier=0)
    celery.set_default()
    signals = import_module("celery.signals")
    successes: queue.Queue[None] = queue.Queue()
    signals.task_retry.connect(lambda reason, **_: report(reason.exc), weak=False)
    signals.task_success.connect(lambda **_: successes.put(None), weak=False)
    running.enter_context(import_module("celery.contrib.testing.worker").start_worker(celery, perform_ping_check=False))
    return lambda deposit_id: (task.delay(int(ACCOUNT), deposit_id), successes.get())


def with_sqlalchemy() -> Application:
    sql, orm = import_module("sqlalchemy"), import_module("sqlalchemy.orm")
    base = orm.declarative_base()
    sql.event.listen(sql.engine.Engine, "before_cursor_execute", lambda *event: reach_statement(event[2]))
    sql.event.listen(sql.engine.Engine, "commit", lambda _: reach("commit", only_after="write"))
    sql.event.listen(orm.Session, "after_commit", lambda _: reach("release", only_after="commit"))

    class Account(base):  # type: ignore[valid-type,misc]
        __tablename__ = "account"
        id = sql.Column(sql.Integer, primary_key=True)
        balance = sql.Column(sql.BigInteger)

    def load_with(sessions: object) -> Callable[[], Any]:
        deposit = load(Account=Account, Base=base, Session=sessions)["deposit"]
        return lambda: deposit(int(ACCOUNT))

    if not DATABASE.scheme.endswith(("asyncpg", "aiomysql")):
        engine = sql.create_engine(DATABASE.geturl())
        return Application(lambda: base.metadata.create_all(engine), retried(load_with(orm.sessionmaker(engine))))
    extension, run = import_module("sqlalchemy.ext.asyncio"), asyncio.new_event_loop().run_until_complete
    engine = extension.create_async_engine(DATABASE.geturl())
    deposit = load_with(orm.sessionmaker(engine, class_=extension.AsyncSession))
    return Application(
        lambda: run(sql.util.greenlet_spawn(base.metadata.create_all, engine.sync_engine)),
        retried(lambda: run(deposit())),
    )


raise_mark = fence.raise_mark
fence.raise_mark = lambda *arguments: (reach("call", only_after="start"), raise_mark(*arguments))  # type: ignore
with running:
    application = with_django() if "Django" in RECIPE else with_sqlalchemy()
    for line in sys.stdin:
        stop_at, last = line.strip(), "start"
        if stop_at == "create":
            application.create_fence()
            print("created", flush=True)
            continue
        if stop_at != "repeat":
            deposit_id = str(uuid.uuid4())
        application.deposit(deposit_id)
        print("deposited", flush=True)
