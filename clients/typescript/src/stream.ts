// Reads the lines of an endless HTTP/1.1 response. It reads only on demand, so nothing accumulates for a slow caller.

import { clearTimeout, setTimeout } from "node:timers";
import type { Link } from "./dial.js";
import { type Endpoint, toReply } from "./http.js";
import type { HttpRequest, Reply } from "./worker/protocol.js";
import { isChunked, parseChunkSize, parseHead, parseResponse } from "./worker/response.js";

/** A member that hears a leader sends a progress mark after 3 s. */
const MAX_SILENCE_MS = 10_000;
/** Of a line, of a head, and of a response that is an error. */
const MAX_BYTES = 1024 * 1024;
const CRLF = "\r\n";

/** Its methods reject if the connection fails, ends, or stays silent. */
export class Stream {
  readonly #dial = new AbortController();
  readonly #progress = { isResolving: false };
  #link: Link | undefined;
  #source: AsyncIterator<Buffer> | undefined;
  #buffer: Buffer = Buffer.alloc(0);
  #isChunked = false;
  #silence: NodeJS.Timeout | undefined;

  constructor(
    private readonly endpoint: Endpoint,
    private readonly request: HttpRequest,
    private readonly credential: string | undefined,
  ) {}

  /** Resolves with the whole reply if its status is not 200, and otherwise leaves the body to `lines`. */
  async open(): Promise<Reply | undefined> {
    this.#beginSilence();
    this.#link = await this.endpoint.connect(this.#dial.signal, this.#progress);
    const { socket } = this.#link;
    if (this.#dial.signal.aborted) socket.destroy();
    socket.on("error", () => {}); // the next read reports it
    socket.unref(); // the timer keeps the process alive, and only while a caller waits
    socket.write(this.endpoint.encode(this.request, this.credential));
    this.#source = socket[Symbol.asyncIterator]();
    let head = parseHead(this.#buffer);
    for (; !head; head = parseHead(this.#buffer)) await this.#fill();
    if (head.status !== 200) return this.#readReply();
    this.#isChunked = isChunked(head.text);
    this.#take(head.end);
    return undefined;
  }

  async *lines(): AsyncGenerator<string> {
    let rest: Buffer = Buffer.alloc(0);
    for await (const piece of this.#pieces()) {
      rest = Buffer.concat([rest, piece]);
      for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
        yield rest.toString("utf8", 0, end);
        rest = rest.subarray(end + 1);
      }
      if (rest.length > MAX_BYTES) throw new Error("the stream has a line of more than 1 MiB");
    }
  }

  /** Ends the silence. The next one begins with the next read, so the caller's own work does not count. */
  heard(): void {
    clearTimeout(this.#silence);
    this.#silence = undefined;
  }

  close(): void {
    this.heard();
    this.#dial.abort();
    this.#link?.socket.destroy();
  }

  /** Has the next stream try the name's other addresses first. */
  demote(): void {
    if (this.#link) this.endpoint.demote(this.#link.address);
  }

  #beginSilence(): void {
    this.#silence ??= setTimeout(() => {
      const culprit = this.endpoint.culprit(this.#progress);
      const error = new Error(`no ${culprit ? "answer" : "event"}${culprit} within ${MAX_SILENCE_MS} ms`);
      this.#dial.abort(error);
      this.#link?.socket.destroy(error);
    }, MAX_SILENCE_MS);
  }

  async #readReply(): Promise<Reply> {
    for (let isClosed = false; ; isClosed = !(await this.#receive())) {
      const response = parseResponse(this.#buffer, isClosed);
      if (response) return toReply(response, this.credential);
      if (isClosed) throw new Error("the connection was closed before the answer");
    }
  }

  async *#pieces(): AsyncGenerator<Buffer> {
    for (;;) {
      // Each chunk ends with an empty line.
      let left = this.#isChunked ? parseChunkSize((await this.#readLine()) || (await this.#readLine())) : Infinity;
      if (left === 0) throw new Error("the server ended the stream");
      while (left > 0) {
        if (this.#buffer.length === 0) await this.#fill();
        const piece = this.#take(Math.min(left, this.#buffer.length));
        left -= piece.length;
        yield piece;
      }
    }
  }

  async #readLine(): Promise<string> {
    while (!this.#buffer.includes(CRLF)) await this.#fill();
    const length = this.#buffer.indexOf(CRLF);
    return this.#take(length + CRLF.length).toString("latin1", 0, length);
  }

  #take(length: number): Buffer {
    const taken = this.#buffer.subarray(0, length);
    this.#buffer = this.#buffer.subarray(length);
    return taken;
  }

  async #fill(): Promise<void> {
    if (!(await this.#receive())) throw new Error("the server closed the connection");
  }

  /** Adds to the buffer, and resolves with false at the end of the connection. */
  async #receive(): Promise<boolean> {
    if (this.#buffer.length > MAX_BYTES) throw new Error("the response has more than 1 MiB");
    this.#beginSilence();
    const { done, value } = await (this.#source as AsyncIterator<Buffer>).next();
    if (!done) this.#buffer = Buffer.concat([this.#buffer, value]);
    return !done;
  }
}
