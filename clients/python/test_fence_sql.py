"""Tests of SQLGuard: the same ones for each driver, with and without autocommit, and those for one database."""

import contextlib
import itertools
import os
import random
import socket
import sqlite3
import sys
import tempfile
import threading
import unittest
from concurrent import futures
from unittest import mock

from lockd import fence
from test_fence import BAD_TOKENS, HANG, VECTORS, library, run_shapes, server

DOCUMENTS = fence.Column("document", "id", "fence")


def write(body):
    return lambda cursor: cursor.execute(f"UPDATE document SET body = '{body}' WHERE id = 'a'")


def read(cursor):
    cursor.execute("SELECT body FROM document WHERE id = 'a'")
    return cursor.fetchall()[0][0]


class AnyDatabase:
    """A subclass has connect(autocommit), and dictionaries(), which returns a connection whose rows are no tuples."""

    autocommit = False
    name_type = "VARCHAR(255)"

    def setUp(self):
        self.admin = self.open(autocommit=True)
        for table in ("fence", "child", "document"):
            self.query(f"DROP TABLE IF EXISTS {table}")
        self.query(f"CREATE TABLE fence (name {self.name_type} PRIMARY KEY, token BIGINT NOT NULL)")
        self.query("CREATE TABLE document (id VARCHAR(9) PRIMARY KEY, body TEXT, fence BIGINT NOT NULL DEFAULT 0)")
        self.query("INSERT INTO document (id, body) VALUES ('a', 'old'), ('b', 'old')")
        self.connection = self.open(self.autocommit)
        self.guard = fence.SQLGuard(self.connection)

    def open(self, autocommit, **options):
        connection = self.connect(autocommit, **options)
        self.addCleanup(self.close, connection)
        return connection

    def close(self, connection):
        with contextlib.suppress(self.driver.Error):  # the guard has closed it
            connection.close()

    def query(self, statement):
        with contextlib.closing(self.admin.cursor()) as cursor:
            cursor.execute(statement)
            return [row[0] for row in cursor.fetchall()] if cursor.description else None

    def assert_body(self, body):
        self.assertEqual(self.query("SELECT body FROM document WHERE id = 'a'"), [body])

    def assert_rolled_back(self):
        """The guard's next transaction would see an uncommitted change, and is refused if one is open."""
        self.assertEqual(self.guard.run("a", 99, read), "old")

    def test_vectors(self):
        for marks, table, key, column in ((None, "fence", "name", "token"), (DOCUMENTS, *DOCUMENTS)):
            guard = fence.SQLGuard(self.connection, marks=marks)
            for sequence in VECTORS["sequences"]:
                self.query("DELETE FROM fence")
                self.query("UPDATE document SET fence = 0")
                for step in sequence["steps"]:
                    with self.subTest(sequence["name"], table=table, **step):
                        self.present(guard, int(step["token"]), step["stale"], int(step["mark"]))
                        marks = self.query(f"SELECT {column} FROM {table} WHERE {key} = 'a'")
                        self.assertEqual(marks, [int(step["mark"])])

    def present(self, guard, token, stale, mark):
        if not stale:
            return self.assertEqual(guard.run("a", token, read), "old")
        with self.assertRaises(fence.Stale) as caught:
            guard.run("a", token, self.fail)
        self.assertEqual((caught.exception.resource, caught.exception.token, caught.exception.mark), ("a", token, mark))

    def test_shared_reads_and_seats(self):
        run_shapes(self, lambda *step: self.guard.run(*step, read), lambda *step: self.guard.read_shared(*step, read))

    def test_shared_reads_run_together(self):
        barrier, connections = threading.Barrier(20, timeout=HANG), [self.open(self.autocommit) for _ in range(20)]

        def meet(cursor):
            barrier.wait()
            return read(cursor)

        # The mark is missing, lower, and equal. No reader could meet the others if it wrote the mark.
        for marks, (token, work) in itertools.product((None, DOCUMENTS), ((34, read), (35, read), (35, meet))):
            with futures.ThreadPoolExecutor(20) as pool:
                reads = [pool.submit(fence.SQLGuard(c, marks=marks).read_shared, "a", token, work) for c in connections]
            self.assertEqual([future.result() for future in reads], ["old"] * 20)

    def test_shared_read_can_not_write(self):
        with self.assertRaisesRegex((RuntimeError, self.driver.Error), "(?i)read.only"):
            self.guard.read_shared("a", 35, write("new"))
        self.assertRaises(fence.Stale, self.guard.run, "a", 34, self.fail)
        self.assert_rolled_back()

    def test_shared_read_needs_one_row_and_a_token(self):
        guard = fence.SQLGuard(self.connection, marks=DOCUMENTS)
        self.assertRaisesRegex(LookupError, "no row with the id 'c'", guard.read_shared, "c", 34, self.fail)
        self.assertRaisesRegex(ValueError, "token", guard.read_shared, "a", 0, self.fail)
        guard = fence.SQLGuard(self.connection, marks=DOCUMENTS._replace(key="body"))
        self.assertRaisesRegex(LookupError, "2 rows", guard.read_shared, "old", 34, self.fail)
        self.assertEqual(self.query("SELECT fence FROM document"), [0, 0])

    def test_work_is_committed(self):
        self.guard.run("100% 'a' ? $1 ü", 34, write("new"))
        self.assert_body("new")
        self.assertRaises(fence.Stale, self.guard.run, "100% 'a' ? $1 ü", 33, read)
        self.assertEqual(self.guard.run("another", 1, read), "new")

    def test_error_of_the_work_rolls_back(self):
        for error in (ValueError(1213), ValueError("database is locked"), KeyboardInterrupt()):
            with self.assertRaises(type(error)):
                self.guard.run("a", 99, lambda cursor, error=error: (write("new")(cursor), self.throw(error)))
            self.assert_rolled_back()

    def throw(self, error):
        raise error

    def test_open_transaction_is_refused_and_left_alone(self):
        with contextlib.closing(self.connection.cursor()) as cursor:
            if self.autocommit:
                cursor.execute("BEGIN")
            write("mine")(cursor)
            self.assertRaisesRegex(RuntimeError, "in a transaction", self.guard.run, "a", 34, self.fail)
            self.assert_body("old")
            self.assertEqual(read(cursor), "mine")

    def test_nested_call_is_refused(self):
        with self.assertRaisesRegex(RuntimeError, "in a transaction"):
            self.guard.run("a", 34, lambda _: self.guard.run("b", 34, self.fail))

    def test_connection_keeps_its_autocommit(self):
        self.guard.run("a", 34, read)
        with contextlib.closing(self.connection.cursor()) as cursor:
            write("new")(cursor)
        self.assert_body("new" if self.autocommit else "old")

    def test_work_that_ends_the_transaction_is_reported(self):
        for end in ("COMMIT", "ROLLBACK"):
            with self.assertRaisesRegex(RuntimeError, "ended the guard's transaction"):
                self.guard.run("a", 34, lambda cursor, end=end: cursor.execute(end))
            self.assert_rolled_back()
            self.query("DELETE FROM fence")

    def test_rows_may_be_of_any_type(self):
        guard = fence.SQLGuard(self.dictionaries(), marks=DOCUMENTS)
        guard.run("a", 35, write("new"))
        self.assertRaisesRegex(fence.Stale, "35", guard.run, "a", 34, self.fail)

    def test_missing_or_ambiguous_row_is_an_error(self):
        guard = fence.SQLGuard(self.connection, marks=DOCUMENTS)
        self.assertRaisesRegex(LookupError, "no row with the id 'c'", guard.run, "c", 34, self.fail)
        guard = fence.SQLGuard(self.connection, marks=DOCUMENTS._replace(key="body"))
        self.assertRaisesRegex(LookupError, "2 rows", guard.run, "old", 34, self.fail)
        self.assertEqual(self.query("SELECT fence FROM document"), [0, 0])

    def test_null_mark_is_an_error(self):
        self.query("ALTER TABLE document ADD nullable BIGINT")
        guard = fence.SQLGuard(self.connection, marks=DOCUMENTS._replace(mark="nullable"))
        self.assertRaisesRegex(ValueError, "document.nullable of 'a' is NULL", guard.run, "a", 34, self.fail)

    def test_replaced_row_keeps_its_mark(self):
        def replace(cursor):
            cursor.execute("DELETE FROM document WHERE id = 'a'")
            cursor.execute("INSERT INTO document (id, body) VALUES ('a', 'new')")

        fence.SQLGuard(self.connection, marks=DOCUMENTS).run("a", 34, replace)
        self.assertEqual(self.query("SELECT fence FROM document WHERE body = 'new'"), [34])

    def test_work_that_loses_the_mark_is_rolled_back(self):
        guard = fence.SQLGuard(self.connection, marks=DOCUMENTS)
        for statement in ("DELETE FROM document", "UPDATE document SET fence = 35, body = 'new'"):
            with self.assertRaisesRegex(RuntimeError, "rolled back"):
                guard.run("a", 34, lambda cursor, statement=statement: cursor.execute(statement))
            self.assert_rolled_back()

    def test_transactions_are_in_the_order_of_their_tokens(self):
        def hold(connection, tokens):
            committed = []
            for token in tokens:
                with contextlib.suppress(fence.Stale):
                    fence.SQLGuard(connection).run("a", token, lambda c, t=token: write(f"{read(c)} {t}")(c))
                    committed.append(token)
            return committed

        connections = [self.open(self.autocommit) for _ in range(4)]
        tokens = [sorted(random.Random(seed).choices(range(1, 30), k=20)) for seed in range(4)]
        with futures.ThreadPoolExecutor(4) as pool:
            committed = sorted(itertools.chain(*pool.map(hold, connections, tokens)))
        self.assertEqual(committed[-1], max(map(max, tokens)))
        self.assert_body(" ".join(["old", *map(str, committed)]))


class AnyServer(AnyDatabase):
    """A subclass also has `variable`, with the address of the server, and `library`."""

    @classmethod
    def setUpClass(cls):
        cls.driver = library(cls.library)
        cls.host, _, port = server(cls.variable).partition(":")
        cls.port = int(port)

    def collide(self, work):
        """Runs work(cursor, collide) in two transactions at once. collide deadlocks their first attempts."""
        barrier, attempts = threading.Barrier(2, timeout=HANG), []

        def hold(connection, first, second):
            def collide(cursor):
                attempts.append(first)
                cursor.execute(f"UPDATE document SET body = CONCAT(body, '+') WHERE id = '{first}'")
                if attempts.count(first) == 1:
                    barrier.wait()
                cursor.execute(f"UPDATE document SET body = CONCAT(body, '+') WHERE id = '{second}'")

            fence.SQLGuard(connection).run(first, 34, lambda cursor: work(cursor, collide))

        with futures.ThreadPoolExecutor(2) as pool:
            running = [pool.submit(hold, self.open(self.autocommit, impatient=True), *ids) for ids in ("ab", "ba")]
        return [future.exception() for future in running], len(attempts)

    def test_shared_read_locks_the_mark_against_writers(self):
        unlocked = "SELECT token FROM fence FOR UPDATE SKIP LOCKED"
        self.assertEqual(self.guard.read_shared("a", 35, lambda _: self.query(unlocked)), [])
        self.assertEqual(self.query(unlocked), [35])

    def test_deadlock_is_retried(self):
        errors, attempts = self.collide(lambda cursor, collide: collide(cursor))
        self.assertEqual(errors, [None, None])
        self.assertGreater(attempts, 2)
        self.assertEqual(self.query("SELECT body FROM document"), ["old++", "old++"])

    def test_swallowed_deadlock_is_no_commit(self):
        def swallow(cursor, collide):
            with contextlib.suppress(self.driver.Error):
                collide(cursor)

        errors, _ = self.collide(swallow)
        self.assertCountEqual(map(type, errors), [type(None), RuntimeError])
        self.assertEqual(self.query("SELECT body FROM document"), ["old+", "old+"])

    def test_lost_answer_to_a_commit_is_unknown(self):
        self.guard.run("a", 34, read)
        for arrives, body in ((False, "old"), (True, "new")):
            guard = fence.SQLGuard(self.open(self.autocommit, port=self.cut_at(b"COMMIT", arrives)))
            self.assertRaises(fence.UnknownOutcome, guard.run, "a", 34, write("new"))
            self.assertEqual(self.guard.run("a", 34, read), body)

    def test_connection_that_breaks_before_the_commit_is_a_known_outcome(self):
        for statement in (b"INSERT INTO fence", b"'new'", b"RELEASE"):
            guard = fence.SQLGuard(self.open(self.autocommit, port=self.cut_at(statement, arrives=True)))
            self.assertRaises(self.driver.Error, guard.run, "a", 99, write("new"))
            self.assert_rolled_back()

    def cut_at(self, statement, arrives):
        """Returns the port of a proxy for one connection, which it cuts before or after the server runs statement."""
        listener = socket.create_server(("127.0.0.1", 0))
        listener.settimeout(HANG)
        seen = threading.Event()

        def answers(client, database):
            while (data := database.recv(65536)) and not seen.is_set():
                client.sendall(data)
            with contextlib.suppress(OSError):  # the client has gone first
                client.shutdown(socket.SHUT_RDWR)

        def requests():
            with listener, listener.accept()[0] as client, socket.create_connection((self.host, self.port)) as database:
                answering = threading.Thread(target=answers, args=(client, database))
                answering.start()
                while not seen.is_set() and (data := client.recv(65536)):
                    if statement.lower() in data.lower() and b"autocommit" not in data.lower():
                        seen.set()
                    if arrives or not seen.is_set():
                        database.sendall(data)
                if not (arrives and seen.is_set()):
                    database.shutdown(socket.SHUT_RDWR)
                answering.join()

        port = listener.getsockname()[1]
        threading.Thread(target=requests, daemon=True).start()
        return port


class AnyPostgreSQL(AnyServer):
    variable = "LOCKD_TEST_POSTGRES"

    def connect(self, autocommit, port=None, impatient=False, **options):
        settings = "-c deadlock_timeout=10ms" if impatient else ""
        connection = self.driver.connect(
            host=self.host, port=port or self.port, user="postgres", dbname="postgres", options=settings, **options
        )
        connection.autocommit = autocommit
        return connection

    def test_swallowed_error_is_no_commit(self):
        def swallow(cursor):
            write("new")(cursor)
            with contextlib.suppress(self.driver.DataError):
                cursor.execute("SELECT 1 / 0")

        self.assertRaisesRegex(RuntimeError, "swallowed", self.guard.run, "a", 34, swallow)
        self.assert_rolled_back()

    def test_commit_that_a_constraint_refuses_has_a_known_outcome(self):
        self.query("CREATE TABLE child (id VARCHAR(9) REFERENCES document DEFERRABLE INITIALLY DEFERRED)")
        with self.assertRaises(self.driver.IntegrityError):
            self.guard.run("a", 34, lambda cursor: cursor.execute("INSERT INTO child VALUES ('c')"))
        self.assert_rolled_back()

    def test_serialization_failure_is_retried_at_the_connections_level(self):
        def append(cursor):
            bodies.append(read(cursor))
            if len(bodies) == 1:
                self.query("UPDATE document SET body = 'other'")
            write(bodies[-1] + "+")(cursor)

        bodies = []
        self.connection.isolation_level = self.serializable()
        self.guard.run("a", 34, append)
        self.assert_body("other+")

    def test_known_resource_needs_no_right_to_insert_or_to_call_set_config(self):
        self.guard.run("a", 33, read)
        self.query("CREATE ROLE updater; GRANT SELECT, UPDATE ON fence, document TO updater")
        self.addCleanup(self.query, "DROP OWNED BY updater; DROP ROLE updater")
        self.query("REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC")
        self.addCleanup(self.query, "GRANT EXECUTE ON FUNCTION set_config TO PUBLIC")
        self.guard.run("a", 33, lambda cursor: cursor.execute("SET ROLE updater"))
        for guard in (self.guard, fence.SQLGuard(self.connection, marks=DOCUMENTS)):
            self.assertEqual([guard.run("a", 34, read), guard.run("a", 34, read)], ["old", "old"])
            self.assertRaises(fence.Stale, guard.run, "a", 33, self.fail)
            self.assertEqual(guard.read_shared("a", 35, read), "old")

    def test_work_that_is_denied_a_setting_leaves_the_idle_timeout_on(self):
        def denied(cursor):
            calls.append(cursor)
            cursor.execute("DO $$ BEGIN RAISE insufficient_privilege USING MESSAGE = 'no set_config'; END $$")

        def timeout(cursor):
            cursor.execute("SHOW idle_in_transaction_session_timeout")
            return cursor.fetchone()[0]

        for call in (self.guard.run, self.guard.read_shared):
            calls = []
            self.assertRaisesRegex(self.driver.Error, "no set_config", call, "a", 34, denied)
            self.assertEqual((len(calls), call("a", 34, timeout)), (1, "1min"))

    def test_work_may_reset_its_settings(self):
        self.guard.run("a", 34, lambda cursor: cursor.execute("UPDATE document SET body = 'new'; RESET ALL"))
        self.assert_body("new")

    def test_only_the_guards_transactions_get_an_idle_timeout(self):
        def timeout(cursor):
            cursor.execute("SHOW idle_in_transaction_session_timeout")
            return cursor.fetchone()[0]

        for marks, (own, expected) in itertools.product((None, DOCUMENTS), (("0", "1min"), ("1h", "1h"))):
            self.query("DELETE FROM fence; UPDATE document SET fence = 0")
            connection = self.open(self.autocommit)
            connection.cursor().execute(f"SET idle_in_transaction_session_timeout = '{own}'")
            connection.commit()
            guard = fence.SQLGuard(connection, marks=marks)
            inside = [guard.run("a", 34, timeout), guard.run("a", 34, timeout), guard.read_shared("a", 35, timeout)]
            self.assertEqual(inside, [expected] * 3)
            if not self.autocommit:
                fence.raise_mark(connection, "a", 35, marks=marks)
            self.assertEqual(timeout(connection.cursor()), own)
            connection.rollback()

    def test_percent_sign_in_a_name(self):
        self.query('ALTER TABLE document RENAME fence TO "100%"')
        fence.SQLGuard(self.connection, marks=DOCUMENTS._replace(mark='"100%"')).run("a", 34, read)
        self.assertEqual(self.query("SELECT \"100%\" FROM document WHERE id = 'a'"), [34])


class Psycopg(AnyPostgreSQL, unittest.TestCase):
    library = "psycopg"

    def dictionaries(self):
        cursors = getattr(self.driver, "RawCursor", self.driver.ClientCursor)  # the former has other placeholders
        return self.open(self.autocommit, row_factory=self.driver.rows.kwargs_row(mock.Mock), cursor_factory=cursors)

    def serializable(self):
        return self.driver.IsolationLevel.SERIALIZABLE

    def test_transaction_has_the_connections_modes(self):
        def modes(cursor):
            names = ("isolation", "read_only", "deferrable")
            return [cursor.execute(f"SHOW transaction_{name}").fetchone()[0] for name in names]

        self.connection.execute("SET default_transaction_read_only = on")
        self.connection.commit()
        self.connection.isolation_level = self.serializable()
        self.connection.read_only, self.connection.deferrable = False, True
        self.assertEqual(self.guard.run("a", 34, modes), ["serializable", "off", "on"])

    def test_read_only_connection_writes_nothing(self):
        self.connection.read_only = True
        self.assertRaises(self.driver.errors.ReadOnlySqlTransaction, self.guard.run, "a", 34, self.fail)


class Psycopg2(AnyPostgreSQL, unittest.TestCase):
    library = "psycopg2"

    def dictionaries(self):
        return self.open(self.autocommit, cursor_factory=library("psycopg2.extras").RealDictCursor)

    def serializable(self):
        return "SERIALIZABLE"


class AnyMariaDB(AnyServer):
    variable = "LOCKD_TEST_MARIADB"
    name_type = "VARBINARY(255)"
    engines_without_transactions = ("MyISAM", "Aria", "MEMORY")

    def connect(self, autocommit, port=None, impatient=False, **options):
        address = {"host": self.host, "port": port or self.port, "user": "root", "database": "test"}
        return self.driver.connect(**address, autocommit=autocommit, charset="utf8mb4", **options)

    def dictionaries(self):
        return self.open(self.autocommit, cursorclass=library(self.library + ".cursors").SSDictCursor)

    def test_engine_without_transactions_is_refused(self):
        for engine in self.engines_without_transactions:
            self.query(f"ALTER TABLE fence ENGINE={engine}")
            for guard in (self.guard, fence.SQLGuard(self.dictionaries())):
                self.assertRaisesRegex(RuntimeError, f"fence has the engine {engine},", guard.run, "a", 34, self.fail)
        self.assertEqual(self.query("SELECT name FROM fence"), [])
        self.query("ALTER TABLE fence ENGINE=InnoDB")
        self.assertEqual(self.guard.run("a", 34, read), "old")

    def test_engine_is_found_under_any_spelling_of_the_table(self):
        self.query("CREATE TABLE `a.b ``c` ENGINE=MyISAM SELECT * FROM document")
        self.addCleanup(self.query, "DROP TABLE `a.b ``c`")
        self.query("ALTER TABLE document ENGINE=MyISAM")
        self.guard.run("a", 34, lambda cursor: cursor.execute("SET sql_mode = 'ANSI'"))
        self.guard.run("a", 34, lambda cursor: cursor.execute("USE mysql"))
        for table in ("test.document", '"test" . "document"', "`test`.`a.b ``c`"):
            guard = fence.SQLGuard(self.connection, marks=DOCUMENTS._replace(table=table))
            self.assertRaisesRegex(RuntimeError, "MyISAM", guard.run, "a", 34, self.fail)

    def test_equal_token_changes_the_row_except_in_a_shared_read(self):
        def updates(cursor):
            cursor.execute("SHOW SESSION STATUS LIKE 'Handler_update'")
            return int(cursor.fetchall()[0][1])

        for guard in (self.guard, fence.SQLGuard(self.connection, marks=DOCUMENTS)):
            before = guard.run("a", 34, updates)
            self.assertEqual(guard.read_shared("a", 34, updates), before)
            self.assertGreater(guard.run("a", 34, updates), before)

    def test_engine_is_checked_once(self):
        with mock.patch("lockd.fence._drivers._MySQL.engine_without_transactions", return_value=None) as check:
            self.guard.run("a", 34, read)
            self.guard.run("b", 34, read)
        check.assert_called_once()

    def test_implicit_commit_is_reported(self):
        with self.assertRaisesRegex(RuntimeError, "ended the guard's transaction"):
            self.guard.run("a", 34, lambda cursor: cursor.execute("CREATE TABLE child (id INT)"))

    def test_changed_record_is_retried(self):
        def append(cursor):
            bodies.append(read(cursor))
            if len(bodies) == 1:
                self.query("UPDATE document SET body = 'other'")
            write(bodies[-1] + "+")(cursor)

        bodies = []
        self.guard.run("a", 34, lambda cursor: cursor.execute("SET innodb_snapshot_isolation = ON"))
        self.guard.run("a", 34, append)
        self.assert_body("other+")


class PyMySQL(AnyMariaDB, unittest.TestCase):
    library = "pymysql"


class MySQLClient(AnyMariaDB, unittest.TestCase):
    library = "MySQLdb"


class MySQLConnector(AnyMariaDB, unittest.TestCase):
    library = "mysql.connector"

    def connect(self, autocommit, **options):
        # MariaDB lacks its default collation, and its C extension lacks MariaDB's way of authentication.
        return super().connect(autocommit, collation="utf8mb4_general_ci", use_pure=True, **options)

    def dictionaries(self):
        return self.open(self.autocommit, raw=True)


class PyMySQLOnMySQL(PyMySQL):
    variable = "LOCKD_TEST_MYSQL"
    engines_without_transactions = ("MyISAM", "MEMORY")
    test_changed_record_is_retried = None  # only MariaDB has innodb_snapshot_isolation

    def connect(self, autocommit, **options):
        # MySQL offers TLS and PyMySQL 1.2 accepts it, which would hide the statements from the proxy of cut_at.
        return super().connect(autocommit, ssl_disabled=True, **options)


class SQLite(AnyDatabase, unittest.TestCase):
    driver = sqlite3

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.file = os.path.join(directory.name, "data")
        super().setUp()

    def connect(self, autocommit, **options):
        if autocommit:
            options.update({"autocommit": True} if sys.version_info >= (3, 12) else {"isolation_level": None})
        connection = sqlite3.connect(self.file, timeout=0, check_same_thread=False, **options)
        connection.execute("PRAGMA foreign_keys = ON")
        return connection

    def dictionaries(self):
        connection = self.open(self.autocommit)
        connection.row_factory = lambda cursor, row: object()
        return connection

    def test_busy_database_is_retried(self):
        for blocking in (["BEGIN IMMEDIATE"], ["BEGIN", "SELECT * FROM document"]):  # the UPDATE, the COMMIT
            self.guard.run("a", 34, write("old"))
            for statement in blocking:
                self.query(statement)
            with mock.patch("time.sleep", side_effect=lambda _: self.query("COMMIT")) as sleep:
                self.guard.run("a", 34, lambda cursor: write(read(cursor) + "+")(cursor))
            sleep.assert_called_once()
            self.assert_body("old+")

    def test_retries_end_after_a_minute(self):
        self.query("BEGIN IMMEDIATE")
        with mock.patch("time.sleep") as sleep, mock.patch("time.monotonic", side_effect=itertools.count()):
            self.assertRaisesRegex(sqlite3.OperationalError, "locked", self.guard.run, "a", 34, self.fail)
        self.assertEqual(sleep.call_count, 59)

    def test_commit_that_a_constraint_refuses_has_a_known_outcome(self):
        self.query("CREATE TABLE child (id TEXT REFERENCES document DEFERRABLE INITIALLY DEFERRED)")
        with self.assertRaises(sqlite3.IntegrityError):
            self.guard.run("a", 34, lambda cursor: cursor.execute("INSERT INTO child VALUES ('c')"))
        self.assert_rolled_back()

    def test_failed_rollback_closes_the_connection(self):
        class Failing(sqlite3.Connection):
            def rollback(self):
                raise sqlite3.OperationalError("out of order")

        self.guard.run("a", 34, read)
        guard = fence.SQLGuard(self.open(self.autocommit, factory=Failing))
        self.assertRaises(ZeroDivisionError, guard.run, "a", 34, lambda cursor: (write("new")(cursor), 1 / 0))
        self.assert_rolled_back()

    def test_row_that_can_not_be_updated_is_an_error(self):
        self.guard.run("a", 33, read)
        self.query("CREATE TRIGGER frozen BEFORE UPDATE ON fence BEGIN SELECT RAISE(IGNORE); END")
        self.assertRaisesRegex(LookupError, "can update", self.guard.run, "a", 34, self.fail)

    def test_work_that_would_run_later_is_refused(self):
        def generator(cursor):
            yield write("new")(cursor)

        async def coroutine(cursor):
            write("new")(cursor)

        self.assertRaisesRegex(TypeError, "generator", self.guard.run, "a", 34, generator)
        with contextlib.closing(coroutine(None)) as result:
            self.assertRaisesRegex(TypeError, "coroutine", self.guard.run, "a", 34, lambda _: result)

    def test_bad_arguments_change_nothing(self):
        for token, expected in BAD_TOKENS:
            self.assertRaisesRegex(expected, "token", self.guard.run, "a", token, read)
        self.assertRaisesRegex(TypeError, "resource", self.guard.run, 17, 34, read)
        self.assertRaisesRegex(TypeError, "function", self.guard.run, "a", 34, "SELECT 1")
        self.assertRaisesRegex(TypeError, "Column", fence.SQLGuard, self.connection, marks="fence")
        self.assertRaisesRegex(TypeError, "sqlite3.Cursor", fence.SQLGuard, self.connection.cursor())
        self.assertEqual(self.query("SELECT name FROM fence"), [])

    @unittest.skipIf(sys.version_info < (3, 12), "sqlite3 has no attribute autocommit")
    def test_connection_that_is_always_in_a_transaction_is_refused(self):
        self.connection.autocommit = False
        self.assertRaisesRegex(ValueError, "autocommit=True", self.guard.run, "a", 34, self.fail)


class PsycopgAutocommit(Psycopg):
    autocommit = True


class Psycopg2Autocommit(Psycopg2):
    autocommit = True


class PyMySQLAutocommit(PyMySQL):
    autocommit = True


class MySQLClientAutocommit(MySQLClient):
    autocommit = True


class MySQLConnectorAutocommit(MySQLConnector):
    autocommit = True


class SQLiteAutocommit(SQLite):
    autocommit = True
