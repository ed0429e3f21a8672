"""Tests of S3Guard: real boto3 clients on a fake store that loses, delays and throttles requests, and on a real one."""

import base64
import collections
import hashlib
import http.server
import os
import socket
import threading
import unittest
import uuid
from concurrent import futures
from unittest import mock
from urllib.parse import parse_qsl, urlsplit

from lockd import fence
from lockd.fence import _bucket
from test_fence import BAD_TOKENS, VECTORS, library, run_shapes, server

Request = collections.namedtuple("Request", "method key query headers body")
Answer = collections.namedtuple("Answer", "status headers body", defaults=({}, b""))
Stored = collections.namedtuple("Stored", "body headers")


def error(status, code="Failure", **headers):
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    return Answer(status, headers, f"<Error><Code>{code}</Code></Error>".encode())


def connect(url, key="holder", secret="secret", **settings):
    """Returns a client that takes nothing from the user's own account."""
    boto3, config = library("boto3"), library("botocore.config")
    isolated = {
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    }
    with mock.patch.dict(os.environ, isolated, clear=True):
        return boto3.client(
            "s3",
            endpoint_url=url,
            region_name="us-east-1",
            aws_access_key_id=key,
            aws_secret_access_key=secret,
            config=config.Config(s3={"addressing_style": "path"}, proxies={}, **settings),
        )


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        url = urlsplit(self.path)
        headers = {name.lower(): value for name, value in self.headers.items()}
        body = self.rfile.read(int(headers.get("content-length", 0)))
        answer = self.server.receive(Request(self.command, url.path.split("/", 2)[2], url.query, headers, body))
        self.close_connection = True
        if answer is None:
            return
        self.send_response_only(answer.status)
        for name, value in {"content-length": len(answer.body), "connection": "close", **answer.headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else answer.body)

    do_HEAD = do_PUT = do_GET


class Store(http.server.ThreadingHTTPServer):
    """An S3 server with one bucket. The holder's requests for the key `faulty` take the next of `faults`.

    A fault is an Answer, or a function from the request to an Answer, or to None for a broken connection.
    """

    request_queue_size = 64  # many readers connect at once

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.objects, self.requests, self.late = {}, [], []
        self.faulty, self.faults = "doc", collections.defaultdict(list)
        self.ignored, self.quote = None, '"'
        self.mutex = threading.Lock()

    def receive(self, request):
        if request.key != self.faulty or "holder" not in request.headers["authorization"]:
            return self.carry_out(request)
        self.requests.append(request)
        faults = self.faults[request.method]
        fault = faults.pop(0) if faults else self.carry_out
        return fault(request) if callable(fault) else fault

    def carry_out(self, request):
        with self.mutex:
            return self.put(request) if request.method == "PUT" else self.get(request)

    def get(self, request):
        if request.key not in self.objects:
            return error(404, "NoSuchKey")
        body, headers = self.objects[request.key]
        tags = parse_qsl(headers.get("x-amz-tagging", ""))
        if request.query == "tagging":
            listed = "".join(f"<Tag><Key>{key}</Key><Value>{value}</Value></Tag>" for key, value in tags)
            return Answer(200, {}, f"<Tagging><TagSet>{listed}</TagSet></Tagging>".encode())
        return Answer(200, {**headers, "etag": f'"{self.etag(request.key)}"', "x-amz-tagging-count": len(tags)}, body)

    def put(self, request):
        headers = {name: value for name, value in request.headers.items() if name != self.ignored}
        exists = request.key in self.objects
        if "if-match" in headers and not exists:
            return error(404, "NoSuchKey")
        if exists and "if-none-match" in headers:
            return error(412, "PreconditionFailed")
        if "if-match" in headers and headers["if-match"] != self.quote + self.etag(request.key) + self.quote:
            return error(412, "PreconditionFailed")
        self.objects[request.key] = Stored(request.body, headers)
        return Answer(200, {"etag": f'"{self.etag(request.key)}"'})

    def etag(self, key):
        return hashlib.sha256(self.objects[key].body).hexdigest()


class OnFakeStore(unittest.TestCase):
    """The holder has the token 34, and a client that retries as boto3 does by default. `other` meets no faults."""

    @classmethod
    def setUpClass(cls):
        library("boto3")

    def setUp(self):
        self.store = Store()
        threading.Thread(target=self.store.serve_forever, args=(0.005,)).start()
        self.addCleanup(self.store.server_close)
        self.addCleanup(self.store.shutdown)
        self.client = connect(self.store.url)
        self.guard = fence.S3Guard(self.client, "documents")
        self.other = fence.S3Guard(connect(self.store.url, "other"), "documents")
        self.waits = []
        sleep = mock.patch("time.sleep", self.waits.append)
        sleep.start()
        self.addCleanup(sleep.stop)

    def held(self):
        """Returns the object with the document "old", as the holder has read it."""
        self.other.update("doc", 33, lambda _: b"old")
        found = self.guard.read("doc", 34)
        self.store.requests.clear()
        return found

    def fail_next(self, method, *faults):
        self.store.faults[method] += faults

    def lost_answer(self, then=lambda: None):
        def fault(request):
            self.store.carry_out(request)
            then()

        return fault

    def delayed(self, then=lambda: None):
        """The connection breaks, and the request waits in store.late."""

        def fault(request):
            self.store.late.append(request)
            then()

        return fault

    def overtaken(self, by):
        def fault(request):
            by()
            return self.store.carry_out(request)

        return fault

    def later_read(self):
        self.other.read("doc", 35)

    def later_write(self):
        self.other.update("doc", 35, lambda _: b"later")

    def unguarded_write(self):
        self.store.objects["doc"] = Stored(b"plain", {})

    def puts(self):
        return [request for request in self.store.requests if request.method == "PUT"]

    def assert_document(self, document):
        self.assertEqual(self.other.peek("doc"), document)


class SharedReads(OnFakeStore):
    def test_vectors(self):
        run_shapes(self, self.guard.read, self.guard.read_shared)

    def test_readers_succeed_together_and_write_nothing_at_an_equal_mark(self):
        late = self.held()
        with futures.ThreadPoolExecutor(20) as pool:
            for _ in ("lower", "equal"):
                self.store.requests.clear()
                self.assertEqual(list(pool.map(self.guard.read_shared, ["doc"] * 20, [35] * 20)), [b"old"] * 20)
        self.assertEqual([request.method for request in self.store.requests], ["GET"] * 20)
        self.assertRaises(fence.Stale, late.write, b"late")

    def test_it_begins_again_until_the_mark_is_raised(self):
        self.held()
        earlier = self.overtaken(lambda: self.other.update("doc", 34, lambda _: b"earlier"))
        self.fail_next("PUT", earlier, self.delayed(), error(429), self.lost_answer())
        self.assertEqual((self.guard.read_shared("doc", 35), len(self.puts())), (b"earlier", 4))
        self.assertRaises(fence.Stale, self.other.read, "doc", 34)

    def test_missing_and_unguarded_objects_and_bad_tokens(self):
        self.assertIsNone(self.guard.read_shared("doc", 35))
        self.unguarded_write()
        self.assertRaises(fence.NoMark, self.guard.read_shared, "doc", 35)
        for token, expected in BAD_TOKENS:
            self.assertRaisesRegex(expected, "token", self.guard.read_shared, "doc", token)


class Reads(OnFakeStore):
    def test_vectors(self):
        for number, sequence in enumerate(VECTORS["sequences"]):
            for step in sequence["steps"]:
                with self.subTest(sequence["name"], **step):
                    key, token = f"doc{number}", int(step["token"])
                    if step["stale"]:
                        with self.assertRaises(fence.Stale) as caught:
                            self.guard.read(key, token)
                        stale = caught.exception
                        self.assertEqual((stale.resource, stale.token, str(stale.mark)), (key, token, step["mark"]))
                    else:
                        self.guard.read(key, token)
                    self.assertEqual(self.store.objects[key].body.split()[1].decode(), step["mark"])

    def test_update_sees_what_was_written(self):
        seen = []
        for document in (b"", b"fence 99 X Y absent\n", bytearray(b"\xff"), b"last"):
            self.guard.update("doc", 34, lambda old, new=document: (seen.append(old), new)[1])
        self.assertEqual(seen, [None, b"", b"fence 99 X Y absent\n", b"\xff"])

    def test_failed_change_writes_nothing(self):
        self.held()
        self.assertRaises(ZeroDivisionError, self.guard.update, "doc", 34, lambda _: 1 / 0)
        self.assertRaisesRegex(TypeError, "not NoneType", self.guard.update, "doc", 34, lambda _: None)
        self.assert_document(b"old")

    def test_object_without_a_head_must_be_adopted(self):
        self.unguarded_write()
        self.assertRaises(fence.NoMark, self.guard.read, "doc", 34)
        self.assertRaises(fence.NoMark, self.guard.peek, "doc")
        self.assertEqual(self.puts(), [])
        self.assertEqual([self.guard.adopt("doc", 34).document for _ in range(2)], [b"plain", b"plain"])
        self.assertRaises(fence.Stale, self.guard.adopt, "doc", 33)

    def test_peek_writes_nothing(self):
        self.assertIsNone(self.guard.peek("doc"))
        self.assertEqual(self.store.objects, {})

    def test_read_begins_again_until_it_is_acknowledged(self):
        self.held()
        earlier = self.overtaken(lambda: self.other.update("doc", 34, lambda _: b"earlier"))
        self.fail_next("PUT", earlier, self.delayed(), error(429), error(409), self.lost_answer())
        found = self.guard.read("doc", 35)
        self.assertEqual((found.document, len(self.puts())), (b"earlier", 6))
        found.write(b"new")
        self.assert_document(b"new")

    def test_read_with_an_equal_token_voids_a_late_write(self):
        found = self.held()
        self.fail_next("PUT", *[self.delayed()] * 10)
        self.assertRaises(fence.UnknownOutcome, found.write, b"new")
        self.assertEqual(self.guard.read("doc", 34).document, b"old")
        self.assertEqual([self.store.carry_out(request).status for request in self.store.late], [412] * 10)

    def test_read_that_gives_up_is_no_unknown_outcome(self):
        for fault, expected in ((error(409), fence.Conflict), (self.delayed(), fence.StoreError)):
            self.fail_next("PUT", *[fault] * 10)
            self.assertRaises(expected, self.guard.read, "doc", 34)

    def test_failed_get_is_no_missing_object(self):
        self.held()
        for answer, says in (
            (error(404, "NoSuchBucket"), "NoSuchBucket"),
            (error(403, "AccessDenied"), "s3://documents/doc.*AccessDenied"),
            (Answer(200, {"etag": 'W/"1"'}), "weak ETag"),
            (Answer(200), "weak ETag or none"),
        ):
            self.fail_next("GET", answer)
            self.assertRaisesRegex(fence.StoreError, says, self.guard.read, "doc", 34)
        self.assertEqual(self.puts(), [])

    def test_truncated_body_is_read_again_and_is_no_document(self):
        self.held()
        truncated = Answer(200, {"etag": '"1"', "content-length": 99}, b"fence 1 M D present\n")
        self.fail_next("GET", *[truncated] * 10)
        self.assertRaisesRegex(fence.StoreError, "GET", self.guard.read, "doc", 34)
        self.assertEqual([request.method for request in self.store.requests], ["GET"] * 10)
        self.fail_next("GET", *[truncated] * 9)
        self.assertEqual(self.guard.read("doc", 34).document, b"old")

    def test_bad_arguments_send_nothing(self):
        for token, expected in BAD_TOKENS:
            self.assertRaisesRegex(expected, "token", self.guard.read, "doc", token)
            self.assertRaisesRegex(expected, "token", self.guard.create, "doc", token, b"")
        self.assertRaisesRegex(TypeError, "key", self.guard.read, b"doc", 34)
        self.assertRaisesRegex(ValueError, "key", self.guard.peek, "")
        self.assertRaisesRegex(ValueError, "key.*UTF-8", self.guard.create, "\udc80", 34, b"")
        self.assertRaisesRegex(ValueError, "prefix.*UTF-8", fence.S3Guard, self.client, "documents", prefix="\udc80")
        self.assertRaisesRegex(TypeError, "bytes, not str", self.guard.create, "doc", 34, "text")
        self.assertRaisesRegex(TypeError, "function", self.guard.update, "doc", 34, b"new")
        self.assertRaisesRegex(TypeError, "bucket", fence.S3Guard, self.client, None)
        self.assertRaisesRegex(TypeError, "prefix", fence.S3Guard, self.client, "documents", prefix=None)
        self.assertEqual(self.store.objects, {})


class Writes(OnFakeStore):
    """The rows of the table in "Write and delete"."""

    def test_acknowledged_write_keeps_its_etag(self):
        found = self.held()
        found.write(b"one")
        found.write(b"two")
        self.assertEqual([request.method for request in self.store.requests], ["HEAD", "PUT"] * 2)
        self.assertEqual(found.document, b"two")
        self.assert_document(b"two")

    def test_deleted_document_keeps_its_mark(self):
        found = self.held()
        found.delete()
        self.assertIsNone(found.document)
        self.assert_document(None)
        self.assertRaises(fence.Stale, self.other.read, "doc", 33)

    def test_unchanged_etag_sends_the_same_bytes_again(self):
        found = self.held()
        self.fail_next("PUT", self.delayed(), error(409), error(429))
        found.write(b"new")
        self.assertEqual(len(self.puts()), 4)
        self.assertEqual(len({(put.body, put.headers["if-match"]) for put in self.puts()}), 1)
        self.assert_document(b"new")

    def test_failed_get_sends_the_same_bytes_again(self):
        found = self.held()
        self.fail_next("PUT", self.lost_answer())
        self.fail_next("GET", error(403))
        found.write(b"new")
        first, second = self.puts()
        self.assertEqual((first.body, first.headers["if-match"]), (second.body, second.headers["if-match"]))
        self.assert_document(b"new")

    def test_both_nonces_mean_written(self):
        found = self.held()
        self.fail_next("PUT", self.lost_answer())
        found.write(b"one")
        found.write(b"two")
        self.assertEqual(len(self.puts()), 2)
        self.assert_document(b"two")

    def test_late_attempt_overtakes_its_retry(self):
        found = self.held()
        self.fail_next("PUT", self.delayed(), self.overtaken(lambda: self.store.carry_out(self.store.late[0])))
        found.write(b"new")
        self.assert_document(b"new")

    def test_document_nonce_means_written_and_the_next_write_fails(self):
        found = self.held()
        self.fail_next("PUT", self.lost_answer(then=self.later_read))
        found.write(b"one")
        self.assertRaises(fence.Stale, found.write, b"two")
        self.assert_document(b"one")

    def test_other_document_after_a_lost_answer_is_unknown(self):
        found = self.held()
        self.fail_next("PUT", self.lost_answer(then=self.later_write))
        self.assertRaises(fence.UnknownOutcome, found.write, b"new")

    def test_a_write_after_an_unknown_outcome_is_unknown_too(self):
        found = self.held()
        self.fail_next("PUT", self.lost_answer(then=self.later_write))
        self.assertRaises(fence.UnknownOutcome, found.write, b"new")
        self.assertRaisesRegex(fence.UnknownOutcome, "read the object again", found.write, b"new")

    def test_refusal_of_a_retry_does_not_decide_the_first_attempt(self):
        found = self.held()
        self.fail_next("PUT", self.delayed(), self.overtaken(self.later_write))
        self.assertRaises(fence.UnknownOutcome, found.write, b"new")

    def test_no_head_after_a_lost_answer_is_unknown(self):
        for change in (self.unguarded_write, self.store.objects.clear):
            self.store.objects.pop("doc", None)
            found = self.held()
            self.fail_next("PUT", self.lost_answer(then=change))
            self.assertRaises(fence.UnknownOutcome, found.write, b"new")

    def test_higher_mark_is_stale(self):
        for change, document in ((self.later_read, b"old"), (self.later_write, b"later")):
            self.store.objects.pop("doc", None)
            found = self.held()
            change()
            self.assertRaises(fence.Stale, found.write, b"new")
            self.assertRaises(fence.Stale, found.delete)
            self.assert_document(document)

    def test_higher_mark_on_the_same_document_is_stale_after_a_lost_request(self):
        found = self.held()
        self.fail_next("PUT", self.delayed(then=self.later_read))
        self.assertRaises(fence.Stale, found.write, b"new")
        self.assertEqual(self.store.carry_out(self.store.late[0]).status, 412)

    def test_anything_else_is_a_conflict(self):
        for change in (lambda: self.other.read("doc", 34), self.unguarded_write, self.store.objects.clear):
            self.store.objects.pop("doc", None)
            found = self.held()
            change()
            self.assertRaises(fence.Conflict, found.write, b"new")
            self.assertEqual(found.document, b"old")

    def test_rejection_is_reported_at_once(self):
        found = self.held()
        for answer in (error(403), error(404, "NoSuchBucket"), error(501), error(409, "ObjectParentIsFile")):
            self.store.requests.clear()
            self.fail_next("PUT", answer)
            with self.assertRaises(fence.StoreError) as caught:
                found.write(b"new")
            self.assertIsInstance(caught.exception.__cause__, self.client.exceptions.ClientError)
            self.assertEqual([request.method for request in self.store.requests], ["HEAD", "PUT"])

    def test_rejection_after_an_unanswered_attempt_is_unknown(self):
        found = self.held()
        self.fail_next("PUT", self.delayed(), *[error(403)] * 9)
        self.assertRaises(fence.UnknownOutcome, found.write, b"new")

    def test_only_refusals_and_client_errors_prove_that_nothing_was_written(self):
        refused = (error(412), error(409), error(404, "NoSuchKey"), error(429), error(400, "RequestTimeout"))
        unanswered = (error(408), error(500), error(502), error(503, "SlowDown"), error(200), Answer(200), None)
        for answers, expected in ((refused, fence.Stale), (unanswered, fence.UnknownOutcome)):
            for answer in answers:
                with self.subTest(answer):
                    self.store.objects.pop("doc", None)
                    found = self.held()
                    self.later_write()
                    self.fail_next("PUT", answer)
                    self.assertRaises(expected, found.write, b"new")
                    self.assertEqual(len(self.puts()), 1)

    def test_threads_share_a_guard(self):
        def count(key):
            for _ in range(5):
                self.guard.update(key, 34, lambda old: (old or b"") + b"+")
            return self.guard.peek(key)

        with futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(count, "abcd")), [b"+++++"] * 4)


class Creation(OnFakeStore):
    """The rows of the table in "Documents that are written once"."""

    def test_first_document_stays(self):
        self.guard.create("doc", 34, b"first")
        self.assertEqual([request.method for request in self.store.requests], ["PUT"])
        self.assertRaises(fence.Exists, self.guard.create, "doc", 35, b"first")
        self.assertRaises(fence.Exists, self.guard.create, "doc", 33, b"second")
        self.assert_document(b"first")

    def test_object_without_a_head_stays(self):
        self.unguarded_write()
        self.assertRaises(fence.Exists, self.guard.create, "doc", 34, b"new")

    def test_own_nonce_means_written(self):
        self.fail_next("PUT", self.lost_answer(then=self.later_read))
        self.fail_next("GET", error(403))
        self.guard.create("doc", 34, b"new")
        self.assert_document(b"new")

    def test_higher_mark_is_stale(self):
        self.later_read()
        self.assertRaises(fence.Stale, self.guard.create, "doc", 34, b"new")
        self.assert_document(None)

    def test_absent_document_is_written_with_a_new_mark_nonce(self):
        self.fail_next("PUT", self.delayed(), self.overtaken(lambda: self.other.read("doc", 34)))
        self.guard.create("doc", 34, b"new")
        self.assertEqual(len({put.body for put in self.puts()}), 3)
        self.assert_document(b"new")

    def test_error_says_whether_it_may_have_written(self):
        self.fail_next("PUT", error(403), *[self.delayed()] * 10)
        self.assertRaises(fence.StoreError, self.guard.create, "doc", 34, b"new")
        self.assertRaises(fence.UnknownOutcome, self.guard.create, "doc", 34, b"new")

    def test_error_before_the_request_is_sent_is_reported_at_once(self):
        self.held()
        for event in ("before-parameter-build.s3.PutObject", "before-sign.s3.PutObject"):
            failing = mock.Mock(side_effect=library("botocore.exceptions").NoCredentialsError)
            self.client.meta.events.register(event, lambda failing=failing, **_: failing())
            self.assertRaisesRegex(fence.StoreError, "credentials", self.guard.create, "new", 34, b"new")
            failing.assert_called_once()
            failing.side_effect = lambda: None

    def test_error_after_the_answer_does_not_hide_the_write(self):
        self.held()
        self.client.meta.events.register("after-call.s3.PutObject", lambda **_: 1 / 0)
        self.guard.create("new", 34, b"new")
        self.assertEqual(self.other.peek("new"), b"new")

    def test_failure_to_connect_is_retried_and_is_no_unknown_outcome(self):
        self.held()
        for failure in (ConnectionRefusedError, socket.timeout):
            with mock.patch("urllib3.util.connection.create_connection", side_effect=failure) as connecting:
                self.assertRaisesRegex(fence.StoreError, "onnect", self.guard.create, "new", 34, b"new")
            self.assertGreaterEqual(connecting.call_count, 10)


class Throttling(OnFakeStore):
    def test_every_request_outlasts_it(self):
        self.held()
        guard = fence.S3Guard(connect(self.store.url, retries={"max_attempts": 0}), "documents")
        for method in ("GET", "HEAD", "PUT"):
            self.fail_next(method, *[error(429), error(503, "SlowDown")] * 2)
        guard.update("doc", 34, lambda _: b"new")
        self.assertEqual(len(self.waits), 12)
        self.assert_document(b"new")

    def test_write_backs_off_and_is_given_up_after_a_minute(self):
        found = self.held()
        for status, expected in ((429, fence.StoreError), (503, fence.UnknownOutcome)):
            self.waits.clear()
            self.store.faults["PUT"] = [error(status)] * 100
            self.assertRaises(expected, found.write, b"new")
            self.assertTrue(60 <= sum(self.waits) <= 63, self.waits)
            self.assertTrue(self.waits[0] <= 0.1 and all(1.5 <= wait <= 3 for wait in self.waits[5:]), self.waits)

    def test_retry_after_is_honoured(self):
        found = self.held()
        dated = error(503, retry_after="Mon, 01 Jan 2001 00:00:20 GMT", date="Mon, 01 Jan 2001 00:00:00 GMT")
        self.fail_next("PUT", error(429, retry_after="7"), dated, error(429, retry_after="soon"))
        found.write(b"new")
        self.assertEqual([int(wait) for wait in self.waits], [7, 20, 0])

    def test_retry_after_more_than_a_minute_fails_at_once(self):
        found = self.held()
        self.fail_next("PUT", error(429, retry_after="61"))
        self.assertRaises(fence.StoreError, found.write, b"new")
        self.assertEqual(self.waits, [])


class Probe(OnFakeStore):
    def test_store_that_ignores_a_condition_is_refused(self):
        for header in ("If-Match", "If-None-Match"):
            self.store.ignored = header.lower()
            self.assertRaisesRegex(fence.Unconditional, header, self.guard.read, "doc", 34)
            self.assertRaisesRegex(fence.Unconditional, header, self.guard.create, "doc", 34, b"")
        self.assertEqual(list(self.store.objects), ["fence-probe"])

    def test_collision_does_not_hide_an_ignored_condition(self):
        self.store.faulty, self.store.ignored = "fence-probe", "if-match"
        self.fail_next("PUT", self.store.carry_out, error(409))
        self.assertRaises(fence.Unconditional, self.guard.read, "doc", 34)

    def test_it_outlasts_faults_and_runs_once(self):
        self.store.faulty = "fence-probe"
        self.fail_next("PUT", error(409), self.lost_answer(), error(503), self.lost_answer(), self.delayed())
        self.guard.read("doc", 34)
        self.assertEqual(self.store.faults["PUT"], [])
        self.store.requests.clear()
        self.guard.read("doc", 34)
        self.assertEqual(self.store.requests, [])

    def test_store_that_wants_etags_without_quotes(self):
        self.store.quote = ""
        self.assertRaisesRegex(fence.StoreError, "unquoted_etags", self.guard.read, "doc", 34)
        fence.S3Guard(self.client, "documents", unquoted_etags=True).update("doc", 34, lambda _: b"new")
        self.assert_document(b"new")

    def test_prefix_covers_the_probe(self):
        fence.S3Guard(self.client, "documents", prefix="mine/").read("doc", 34)
        self.assertEqual(sorted(self.store.objects), ["mine/doc", "mine/fence-probe"])


class Metadata(OnFakeStore):
    def test_headers_are_kept(self):
        found = self.held()
        headers = {
            "cache-control": "no-cache",
            "content-disposition": "inline",
            "content-encoding": "identity",
            "content-language": "de",
            "content-type": "text/plain",
            "expires": "Mon, 01 Jan 2001 00:00:00 GMT",
            "x-amz-meta-author": "Zoë".encode().decode("latin-1"),
            "x-amz-server-side-encryption": "aws:kms",
            "x-amz-server-side-encryption-aws-kms-key-id": "key",
            "x-amz-server-side-encryption-bucket-key-enabled": "true",
            "x-amz-storage-class": "STANDARD_IA",
            "x-amz-tagging": "a%20b=c%2Bd&e=f",
            "x-amz-website-redirect-location": "/there",
        }
        self.store.objects["doc"].headers.update(headers)  # which does not change the ETag
        found.write(b"new")
        self.guard.read("doc", 35)
        self.assertEqual({name: self.store.objects["doc"].headers.get(name) for name in headers}, headers)

    def test_restored_object_is_not_archived_again(self):
        found = self.held()
        self.store.objects["doc"].headers["x-amz-storage-class"] = "GLACIER"
        found.write(b"new")
        self.assertNotIn("x-amz-storage-class", self.store.objects["doc"].headers)

    def test_unreadable_metadata_stops_the_write(self):
        found = self.held()
        self.fail_next("HEAD", error(403))
        self.assertRaisesRegex(fence.StoreError, "metadata", found.write, b"new")
        self.assertEqual(self.puts(), [])


class UsersClient(OnFakeStore):
    def test_only_the_guards_puts_are_not_retried(self):
        for mode in ("legacy", "standard", "adaptive"):
            with self.subTest(mode):
                client = connect(self.store.url, retries={"mode": mode, "max_attempts": 5})
                self.store.objects.pop("doc", None)
                found = fence.S3Guard(client, "documents").read("doc", 34)
                self.fail_next("PUT", self.lost_answer(then=self.later_write))
                self.assertRaises(fence.UnknownOutcome, found.write, b"new")

                self.store.requests.clear()
                self.fail_next("PUT", self.delayed(), error(500))
                client.put_object(Bucket="documents", Key="doc", Body=b"plain")
                self.assertEqual([{"if-match", "if-none-match"} & set(put.headers) for put in self.puts()], [set()] * 3)

    def test_failed_puts_leave_the_retry_quota_to_other_calls(self):
        client = connect(self.store.url, retries={"mode": "standard"})
        guard = fence.S3Guard(client, "documents")
        for _ in range(13):  # the quota is enough for 100 retries, and each success adds to it
            self.fail_next("PUT", *[error(500)] * 10)
            self.assertRaises(fence.UnknownOutcome, guard.create, "doc", 34, b"new")
        self.fail_next("PUT", error(500))
        response = client.put_object(Bucket="documents", Key="doc", Body=b"plain")
        self.assertEqual(response["ResponseMetadata"]["RetryAttempts"], 1)

    def test_handlers_do_not_accumulate(self):
        with mock.patch("lockd.fence._hooks._add_headers", autospec=True) as second_handler:
            fence.S3Guard(self.client, "documents").create("doc", 34, b"new")
        second_handler.assert_not_called()

    def test_users_handlers_apply_to_the_guards_puts(self):
        found = self.held()
        self.store.objects["doc"].headers["content-type"] = "text/plain"
        event = "provide-client-params.s3.PutObject"
        self.client.meta.events.register(event, lambda params, **_: {**params, "ContentType": "text/html"})
        found.write(b"new")
        self.assertEqual(self.store.objects["doc"].headers["content-type"], "text/html")

    def test_directory_bucket_gets_another_checksum(self):
        with mock.patch.object(self.client, "put_object", return_value={"ETag": '"1"'}) as put_object:
            _bucket.Bucket(self.client, "documents--use1-az4--x-s3", "", False).put("doc", b"123456789", None)
        self.assertNotIn("ContentMD5", put_object.call_args.kwargs)
        self.assertEqual(base64.b64decode(put_object.call_args.kwargs["ChecksumCRC32"]).hex(), "cbf43926")

    def test_body_is_sent_in_one_piece_over_tls(self):
        def without_tls(request, **_):
            request.url = request.url.replace("https:", "http:")

        client = connect(self.store.url.replace("http:", "https:"))  # only then botocore would send chunks
        client.meta.events.register("before-send.s3", without_tls)
        fence.S3Guard(client, "documents").create("doc", 34, b"new")
        (put,) = self.puts()
        self.assertEqual(base64.b64decode(put.headers["content-md5"]), hashlib.md5(put.body).digest())
        self.assertEqual(
            [name for name in put.headers if "checksum" in name or "encoding" in name], ["accept-encoding"]
        )


class OnRealStore(unittest.TestCase):
    """The server checks signatures, which must cover the headers that the guard adds."""

    @classmethod
    def setUpClass(cls):
        cls.client = connect(*server("LOCKD_TEST_S3").split())
        cls.addClassCleanup(cls.client.close)
        cls.bucket = uuid.uuid4().hex
        cls.client.create_bucket(Bucket=cls.bucket)
        cls.guard = fence.S3Guard(cls.client, cls.bucket)

    def test_late_holder_is_stale(self):
        late = self.guard.read("a b/ü", 34)
        self.guard.update("a b/ü", 35, lambda _: b"later")
        self.assertRaises(fence.Stale, late.write, b"late")
        self.assertEqual(self.guard.peek("a b/ü"), b"later")

    def test_shared_reads_and_seats(self):
        run_shapes(self, self.guard.read, self.guard.read_shared)

    def test_result_is_written_once(self):
        self.guard.create("result", 34, b"first")
        self.assertRaises(fence.Exists, self.guard.create, "result", 35, b"second")

    def test_metadata_and_tags_are_kept(self):
        address = {"Bucket": self.bucket, "Key": "tagged"}
        kept = {"ContentType": "text/plain", "CacheControl": "no-cache", "Metadata": {"author": "ada"}}
        self.client.put_object(**address, **kept, Body=b"plain", Tagging="a%20b=c%2Bd")
        self.guard.adopt("tagged", 34).write(b"new")
        head = self.client.head_object(**address)
        self.assertEqual({name: head[name] for name in kept}, kept)
        self.assertEqual(self.client.get_object_tagging(**address)["TagSet"], [{"Key": "a b", "Value": "c+d"}])

    def test_missing_bucket_is_an_error(self):
        self.assertRaisesRegex(fence.StoreError, "NoSuchBucket", fence.S3Guard(self.client, "missing").read, "doc", 34)
