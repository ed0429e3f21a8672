"""The requests of the object guard, through a boto3 client."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import inspect
import zlib
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote, urlencode

from . import _hooks
from ._failure import Failure, Kind, headers_of, kind_of_put, response_of, status_and_code

# A PUT replaces these headers, and all that begin with x-amz-meta-.
_KEPT_HEADERS = (
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-type",
    "expires",
    "x-amz-server-side-encryption",
    "x-amz-server-side-encryption-aws-kms-key-id",
    "x-amz-server-side-encryption-bucket-key-enabled",
    "x-amz-storage-class",
    "x-amz-website-redirect-location",
)
# An object that was restored from an archive must not go back there: the next holder could not read it.
_ARCHIVES = ("GLACIER", "DEEP_ARCHIVE")


class Bucket:
    """Reads objects and writes them conditionally. Every error of a request is a Failure."""

    def __init__(self, client: Any, name: str, prefix: str, unquoted_etags: bool) -> None:
        if not hasattr(client, "get_object") or not hasattr(getattr(client, "meta", None), "events"):
            raise TypeError(f'the guard needs a client as from boto3.client("s3"), not {type(client).__name__}')
        if inspect.iscoroutinefunction(getattr(client, "close", None)):
            raise TypeError("the guard needs a synchronous client: call it through asyncio.to_thread")
        _hooks.register(client)
        self._client = client
        self._name = name
        self._prefix = prefix
        self._unquoted_etags = unquoted_etags

    def get(self, key: str) -> tuple[bytes | None, str | None]:
        """Returns the body and the ETag of an object, or None for both if it is missing."""
        try:
            response = self._client.get_object(**self._address(key))
        except Exception as error:
            if status_and_code(response_of(error)) == (404, "NoSuchKey"):
                return None, None
            raise self._failed_read("GET", key, error) from error
        try:
            with contextlib.closing(response["Body"]) as stream:
                body = stream.read()
        except Exception as error:  # the client's retries end with the headers of the answer
            raise Failure(self._describe("GET", key, error), Kind.DISCONNECTED) from error
        return body, self._etag("GET", key, response, Kind.REJECTED)

    def put(self, key: str, body: bytes, etag: str | None) -> str:
        """Sends one PUT on condition that the object has etag, or is missing if that is None. Returns the new ETag."""
        if etag is None:
            headers = {"if-none-match": "*"}
        else:
            headers = {**self._metadata(key), "if-match": etag if self._unquoted_etags else f'"{etag}"'}
        put = _hooks.Put(headers)
        try:
            response = self._client.put_object(
                **self._address(key), Body=body, **self._checksum(body), **{_hooks.PARAMETER: put}
            )
        except _hooks.ErrorAnswer as answer:
            cause = self._client.exceptions.ClientError(answer.response, "PutObject")
            raise Failure(self._describe("PUT", key, cause), kind_of_put(answer.response), answer.response) from cause
        except Exception as error:
            raise Failure(self._describe("PUT", key, error), _kind_without_answer(put)) from error
        return self._etag("PUT", key, response, Kind.UNANSWERED)

    def _checksum(self, body: bytes) -> dict[str, str]:
        """Every server knows Content-MD5, except S3's directory buckets. Their names have a reserved suffix."""
        if self._name.endswith(("--x-s3", "--xa-s3")):
            return {"ChecksumCRC32": base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode()}
        return {"ContentMD5": base64.b64encode(hashlib.md5(body, usedforsecurity=False).digest()).decode()}

    def _metadata(self, key: str) -> dict[str, str]:
        """Returns the headers with which a PUT keeps the metadata and tags. These change without the ETag."""
        try:
            found = headers_of(self._client.head_object(**self._address(key)))
            kept = {name: _as_received(value) for name, value in found.items() if _is_kept(name, value)}
            if found.get("x-amz-tagging-count", "0") != "0":
                tags = self._client.get_object_tagging(**self._address(key))["TagSet"]
                kept["x-amz-tagging"] = urlencode([(tag["Key"], tag["Value"]) for tag in tags], quote_via=quote)
        except Exception as error:
            if status_and_code(response_of(error))[0] == 404:
                return {}  # the refusal of the PUT is left to the store
            raise self._failed_read("read the metadata and tags of", key, error) from error
        return kept

    def _failed_read(self, verb: str, key: str, error: Exception) -> Failure:
        # The client has retried it as often as the user wants. The guard adds retries only for throttling.
        return Failure(self._describe(verb, key, error), Kind.REJECTED, response_of(error))

    def _etag(self, verb: str, key: str, response: Mapping[str, Any], kind_without: Kind) -> str:
        """Returns the ETag of an answer without its quotes, which some servers send only at times."""
        etag: str = response.get("ETag", "").strip('"')
        if not etag or etag.startswith("W/"):
            reason = "the answer has a weak ETag or none: does a proxy change the answers?"
            raise Failure(self._describe(verb, key, reason), kind_without)
        return etag

    def _address(self, key: str) -> dict[str, str]:
        return {"Bucket": self._name, "Key": self._prefix + key}

    def _describe(self, verb: str, key: str, reason: object) -> str:
        return f"{verb} s3://{self._name}/{self._prefix}{key}: {reason}"


def _kind_without_answer(put: _hooks.Put) -> Kind:
    if not put.signed:
        return Kind.REJECTED
    return Kind.DISCONNECTED if put.connect_failed else Kind.UNANSWERED


def _is_kept(name: str, value: str) -> bool:
    if name == "x-amz-storage-class" and value in _ARCHIVES:
        return False
    return name in _KEPT_HEADERS or name.startswith("x-amz-meta-")


def _as_received(value: str) -> str:
    """Returns the text that is sent as the bytes of a received header. botocore reads Latin-1, and writes UTF-8."""
    try:
        return value.encode("latin-1").decode()
    except UnicodeError:
        return value
