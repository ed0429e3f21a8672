import type { Instant } from "../clock.js";
import { Credential } from "../credential.js";
import { Endpoint } from "../http.js";
import type { Command, CredentialFile, Report, Settings } from "../messages.js";
import type { Directory } from "../names.js";
import { Connections } from "./connections.js";
import { Scheduler } from "./scheduler.js";

/** Runs one client's scheduler on real time and real connections. */
export class Runner {
  readonly #scheduler: Scheduler;
  readonly #connections: Connections[];
  readonly #reportDirectory = () => this.report([{ type: "directory", remembered: this.directory.snapshot() }]);
  #immediate: NodeJS.Immediate | undefined;
  #timer: NodeJS.Timeout | undefined;
  #timerAt = Infinity;
  #isStopped = false;
  #onSettled: (() => void) | undefined;

  constructor(
    settings: Settings,
    private readonly directory: Directory,
    member: number,
    file: CredentialFile | undefined,
    private readonly now: () => Instant,
    private readonly report: (reports: Report[]) => void,
  ) {
    this.#scheduler = new Scheduler(settings.urls, member, now());
    const warn = (message: string) => report([{ type: "warning", message }]);
    const credential = file && new Credential(file, warn, (file) => report([{ type: "credential", file }]));
    this.#connections = settings.urls.map(
      (url) => new Connections(new Endpoint(url, directory, settings.tls, credential)),
    );
    directory.listeners.add(this.#reportDirectory);
  }

  command(command: Command): void {
    this.#scheduler.command(command, this.now());
    this.#advanceSoon();
  }

  /** Resolves when the tickets that an exiting process should not leave behind are released. */
  exit(): Promise<void> {
    this.#scheduler.exit(this.now());
    this.#advanceSoon();
    return new Promise((resolve) => {
      this.#onSettled = resolve;
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.directory.listeners.delete(this.#reportDirectory);
    clearImmediate(this.#immediate);
    clearTimeout(this.#timer);
    for (const connections of this.#connections) connections.close();
  }

  /** Lets all messages and responses that have arrived be handled first, so that their consequences share a call. */
  #advanceSoon(): void {
    if (!this.#isStopped) this.#immediate ??= setImmediate(() => this.#advance());
  }

  #advance(): void {
    this.#immediate = undefined;
    const now = this.now();
    const { calls, reports, wakeAt } = this.#scheduler.advance(now);
    if (reports.length > 0) this.report(reports);
    for (const call of calls) {
      this.#connections[call.member.index].send(call, (reply) => {
        this.#scheduler.reply(call, reply, this.now());
        this.#advanceSoon();
      });
    }
    if (this.#onSettled && this.#scheduler.isSettled) this.#onSettled();
    // A timer that fires too early does no harm, and leaving it alone is cheaper than moving it after every call.
    if (wakeAt < this.#timerAt) this.#setTimer(wakeAt, now.steady);
  }

  #setTimer(at: number, now: number): void {
    clearTimeout(this.#timer);
    this.#timerAt = at;
    this.#timer = setTimeout(
      () => {
        this.#timerAt = Infinity;
        this.#advanceSoon();
      },
      Math.ceil(at - now),
    );
  }
}
