import assert from "node:assert/strict";
import { test } from "node:test";
import { parseResponse } from "../dist/worker/response.js";

const bytesOf = (text) => Buffer.from(text.replaceAll("|", "\r\n"));

function parse(text, isClosed = false) {
  const response = parseResponse(bytesOf(text), isClosed);
  return response && [response.status, String(response.body), response.isReusable];
}

test("each framing is complete with its last byte, and no earlier", () => {
  const examples = {
    "HTTP/1.1 200 OK|X-Content-Length: 9|CONTENT-LENGTH:  3 ||äb": [200, "äb", true],
    "HTTP/1.1 200 OK|Transfer-Encoding: chunked||A;x=y|0123456789|3||a|0||": [200, "0123456789\r\na", true],
    "HTTP/1.1 200 OK|Content-Length: 1|Transfer-Encoding: Chunked||2|ab|0|Trailer: 1||": [200, "ab", true],
    "HTTP/1.1 100 Continue||HTTP/1.1 103 Early Hints|Link: a||HTTP/1.1 503|Content-Length: 0||": [503, "", true],
    "HTTP/1.1 204 No Content||": [204, "", true],
    "HTTP/1.1 200 OK|Connection: Close|Content-Length: 1||a": [200, "a", false],
    "HTTP/1.0 200 OK|Content-Length: 1||a": [200, "a", false],
  };
  for (const [text, expected] of Object.entries(examples)) {
    assert.deepEqual(parse(text), expected);
    const bytes = bytesOf(text);
    for (let end = 0; end < bytes.length; end++) assert.equal(parseResponse(bytes.subarray(0, end), true), undefined);
  }
});

test("a body without a length ends with the connection", () => {
  assert.equal(parse("HTTP/1.1 200 OK||ab"), undefined);
  assert.deepEqual(parse("HTTP/1.1 200 OK||ab", true), [200, "ab", false]);
});

test("a connection is not used again after excess bytes", () => {
  assert.deepEqual(parse("HTTP/1.1 200 OK|Content-Length: 1||ab"), [200, "a", false]);
});

test("malformed responses are refused", () => {
  for (const text of ["SSH-2.0||", "HTTP/1.1 2000 OK||", "HTTP/1.1 101 Switching||"]) {
    assert.throws(() => parse(text), /not HTTP/);
  }
  for (const rest of ["Content-Length: -1||", "Transfer-Encoding: chunked||1x|a|"]) {
    assert.throws(() => parse(`HTTP/1.1 200 OK|${rest}`), /malformed/);
  }
});
