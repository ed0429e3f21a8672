import type { Credential } from "./credential.js";
import type { News, OperationCommand, Report, Settings } from "./messages.js";
import type { Directory } from "./names.js";
import { type Tenant, Thread } from "./thread.js";

/** The caller's side of a lock or a query. */
export interface Operation {
  receive(news: News): void;
  /** The operation can't go on, because the client is closed or the worker has failed. */
  interrupt(reason: string): void;
}

/** Connects one client's operations to its scheduler, which exists only while the client is in use. */
export class Channel implements Tenant {
  readonly #operations = new Map<number, Operation>();
  /** The operations for which a caller waits. They keep the process alive. */
  readonly #awaited = new Set<number>();
  #scheduler: { thread: Thread; client: number } | undefined;
  #member = 0;
  #lastId = 0;

  constructor(
    private readonly settings: Settings,
    private readonly directory: Directory,
    private readonly credential: Credential | undefined,
    readonly warn: (message: string) => void,
  ) {}

  /** Registers an operation for which its caller waits, and returns its ID. */
  begin(operation: Operation): number {
    if (!this.#scheduler) {
      const thread = Thread.get();
      const client = thread.open(
        this,
        this.settings,
        this.#member,
        this.directory.snapshot(),
        this.credential?.snapshot(),
      );
      this.#scheduler = { thread, client };
    }
    const { urls, tls } = this.settings;
    if (!tls.ca && urls.some((url) => url.startsWith("https:"))) this.#scheduler.thread.shareCAs();
    const id = ++this.#lastId;
    this.#operations.set(id, operation);
    this.keepAlive(id);
    return id;
  }

  /** Sends a command, unless its operation has ended. */
  send(command: OperationCommand): void {
    if (!this.#scheduler || !this.#operations.has(command.id)) return;
    this.#scheduler.thread.post({ type: "command", client: this.#scheduler.client, command });
  }

  keepAlive(id: number): void {
    if (!this.#operations.has(id)) return;
    if (this.#awaited.size === 0) this.#scheduler?.thread.ref();
    this.#awaited.add(id);
  }

  allowExit(id: number): void {
    if (this.#awaited.delete(id) && this.#awaited.size === 0) this.#scheduler?.thread.unref();
  }

  /** Interrupts all operations, and resolves when their tickets are released, every member has failed, or after 2 s. */
  async close(): Promise<void> {
    if (!this.#scheduler) return;
    for (const operation of [...this.#operations.values()]) operation.interrupt("the client was closed");
    await new Promise<void>((resolve) => {
      this.send({ type: "close", id: this.begin({ receive: () => resolve(), interrupt: () => resolve() }) });
    });
  }

  receive(report: Report): void {
    if (report.type === "warning") this.warn(report.message);
    else if (report.type === "credential") this.credential?.adopt(report.file);
    else if (report.type === "directory") this.directory.adopt(report.remembered);
    else if (report.type === "blocked") this.#scheduler?.thread.post({ type: "resume" });
    else if (report.type === "idle") this.#retire(report.member);
    else this.#deliver(report);
  }

  crashed(reason: string): void {
    const operations = [...this.#operations];
    this.#scheduler = undefined;
    this.#operations.clear();
    this.#awaited.clear();
    if (operations.length > 0) this.warn(`${reason}; the client's locks are freed after their TTL`);
    for (const [id, operation] of operations) {
      operation.interrupt(reason);
      operation.receive({ type: "ended", id });
    }
  }

  #deliver(news: News): void {
    const operation = this.#operations.get(news.id);
    if (news.type === "ended") {
      this.#operations.delete(news.id);
      this.allowExit(news.id);
    }
    operation?.receive(news);
  }

  #retire(member: number): void {
    if (this.#operations.size > 0) return; // a command has crossed the report
    this.#member = member;
    this.#scheduler?.thread.drop(this.#scheduler.client);
    this.#scheduler = undefined;
  }
}
