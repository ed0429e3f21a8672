// Decides which parts of a group a worker takes and which it gives up. Workers of all languages and releases share one
// group, so the rule is a format: clients/vectors-spread.json pins it.
//
// A worker takes free parts up to its share, and stops those beyond it. That is all if the workers have equal lists and
// none is blocked. Otherwise parts stay free, and a worker that lists them adopts them, beyond its share. If it stopped
// them like others, they would be free again. So it gives an adopted part up only when a worker that lacks parts queues
// for it. Each such move brings both workers nearer to their shares, so the group comes to rest.
//
// A worker whose work fails is last in line for parts, so the others adopt them. It finds out by trials that it is
// healed. The Go package internal/session/shares has the reason for each clause.

/**
 * Limits a worker's unanswered tries. Others can't see them, so each may collide with one of theirs. It also limits the
 * worker's waiters, or they would use up the quota that ordinary locks need.
 */
const WINDOW = 256;

// A part is adopted first by the worker that it is dealt to, and some steps later by others, so that they don't all try
// at once.
const ADOPT_AFTER_MS = 1200;
const ADOPT_STEP_MS = 150;
const MAX_STEPS = 4;

// While others still take their shares, an adoption would only have to be handed back. So it waits until they have
// paused for QUIET_MS, but for no longer than MAX_PATIENCE_MS, and PATIENCE_PER_PART_MS for each part taken meanwhile.
const QUIET_MS = 300;
const MAX_PATIENCE_MS = 2000;
const PATIENCE_PER_PART_MS = 1;

/** The number of failures in a row at which a worker gives a part up. */
export const STRIKES = 5;
// A worker that has failed is last in line for a free part. All of these waits are longer than an adoption's.
const SHY_IF_GAVE_UP_MS = 2500;
const SHY_IF_HELD_LAST_MS = 3500;
const SHY_IF_SICK_MS = 4500;

/** A part that the worker holds or has asked for. */
export interface Claim {
  part: string;
  /** "trying" means that it has asked without waiting. */
  stage: "trying" | "queued" | "held";
  adopted: boolean;
}

/** What a watch shows of a part that is taken. */
export interface Taken {
  /** The token of its holder's seat, or 0 if that is not known. */
  seat: bigint;
  adopted: boolean;
}

/** What one worker knows when it decides. */
export interface Situation {
  parts: readonly string[];
  /** The tokens of all workers' seats in rising order, so the oldest worker is first. */
  seats: readonly bigint[];
  /** The index of the worker's own seat. */
  rank: number;
  /** In the order of their requests. */
  mine: readonly Claim[];
  taken: ReadonlyMap<string, Taken>;
  isListed(part: string): boolean;
  /** Somebody queues for the part. */
  isAwaited(part: string): boolean;
  /** This worker can't ask for the part yet. */
  isResting(part: string): boolean;
  /** For how long a part that is not taken has been free. */
  freeMs(part: string): number;
  /** How many parts others have taken in that time without adopting them. */
  takenSince(part: string): number;
  /** The time since another worker has last taken a part without adopting it. */
  quietMs: number;
  /** The part is free, and this worker was the last to hold it. */
  heldLast(part: string): boolean;
}

/** What a worker knows of its failures when it decides. */
export interface Health {
  /** In a row, of the parts that it holds or has given up. */
  failures: ReadonlyMap<string, number>;
  /** It may queue for a part on the trial with this number, unless that is 0. */
  trial: number;
  /** It may take a free part on trial. */
  freeTrial: boolean;
}

export interface Decision {
  /** Held parts, and requests to take back. */
  stop: string[];
  /** Parts to try for. */
  take: string[];
  /** Parts to try for, as adopted. */
  adopt: string[];
  /** Parts to wait for. */
  queue: string[];
  /** When to decide again even if nothing changes, or 0 for never. */
  againMs: number;
  /** The part that it asks for on trial. */
  trial?: string;
}

/**
 * Returns what a worker must do. It depends on nothing but its arguments, and does not change them. If a trial is due
 * and the worker asks for nothing else, it asks for one part that it is shy of.
 */
export function decide(situation: Situation, { failures, trial, freeTrial }: Health): Decision {
  const decision = new Deciding(situation, failures, false).run();
  const ways = ["queue", "take", "adopt"] as const;
  if (!(trial || freeTrial) || ways.some((way) => decision[way].length > 0)) return decision;
  const bold = new Deciding(situation, failures, true).run();
  const way = ways.find((way) => (way === "queue" ? trial : freeTrial) && bold[way].length > 0);
  if (!way) return decision;
  const part = bold[way][Math.max(0, trial - 1) % bold[way].length]; // not always the same, which may fail everywhere
  return { ...decision, [way]: [part], trial: part };
}

/** Makes the next decision due in `ms` at the latest, if that is in the future. */
export function againIn(decision: Decision, ms: number): void {
  if (ms > 0) decision.againMs = Math.min(decision.againMs || ms, ms);
}

/** A decision in progress. */
class Deciding {
  readonly #decision: Decision = { stop: [], take: [], adopt: [], queue: [], againMs: 0 };
  /** The worker's own parts, and those that the decision asks for. */
  readonly #claimed = new Set<string>();
  /** The indexes of the parts that are not taken, except those that the worker is still shy of. */
  readonly #free: number[] = [];
  /** The parts that other workers have adopted, each with its holder's rank. */
  readonly #adopted: { part: string; holder: number }[] = [];
  /** By rank, how many parts a worker holds beyond its share. It is negative if the worker lacks some. */
  readonly #surplus: number[];
  readonly #ranks: Map<bigint | undefined, number>;
  /** All of the worker's parts fail. One part says nothing about a worker. */
  readonly #isSick: boolean;
  #triesLeft = WINDOW;

  /** A bold decision looks for a part to take on trial. */
  constructor(
    private readonly situation: Situation,
    private readonly failures: Health["failures"],
    private readonly isBold: boolean,
  ) {
    const works = ({ part, stage }: Claim) => stage === "held" && !failures.has(part);
    this.#isSick = failures.size > 1 && !situation.mine.some(works);
    this.#ranks = new Map(situation.seats.map((seat, rank) => [seat, rank]));
    this.#surplus = situation.seats.map((_, rank) => -this.#share(rank));
  }

  run(): Decision {
    this.#survey();
    let { queued, lacking } = this.#stopSurplus();
    lacking -= this.#takeFree(lacking);
    if (lacking <= 0) this.#adopt();
    this.#queue(queued, lacking);
    return this.#decision;
  }

  /** The parts are dealt like cards, beginning with the oldest worker. So no part moves that could have stayed. */
  #share(rank: number): number {
    const { parts, seats } = this.situation;
    return Math.floor((parts.length - rank + seats.length - 1) / seats.length);
  }

  #survey(): void {
    this.situation.parts.forEach((part, index) => {
      const taken = this.situation.taken.get(part);
      const holder = taken && this.#ranks.get(taken.seat);
      if (!taken) this.#noteFree(part, index);
      if (holder === undefined) return;
      this.#surplus[holder]++;
      if (taken?.adopted && holder !== this.situation.rank) this.#adopted.push({ part, holder });
    });
  }

  #noteFree(part: string, index: number): void {
    const shyMs = this.#shyMs(part);
    const waitMs = shyMs && shyMs - this.situation.freeMs(part);
    if (waitMs > 0) againIn(this.#decision, waitMs);
    else this.#free.push(index);
  }

  /** Returns for how long a part must have been free. Unless that is 0, the worker does not queue for the part. */
  #shyMs(part: string): number {
    const gaveUp = (this.failures.get(part) ?? 0) >= STRIKES;
    if (gaveUp && this.situation.heldLast(part)) return SHY_IF_HELD_LAST_MS;
    if (this.isBold) return 0;
    if (this.#isSick) return SHY_IF_SICK_MS;
    return gaveUp ? SHY_IF_GAVE_UP_MS : 0;
  }

  /** Returns the rank of the part's holder, or undefined if that is not known. */
  #holderOf(part: string): number | undefined {
    return this.#ranks.get(this.situation.taken.get(part)?.seat);
  }

  /**
   * Stops the parts that are not listed, the latest ones beyond the share, and adopted ones that somebody waits for.
   * Returns the parts that the worker queues for, and how many it lacks without those.
   */
  #stopSurplus(): { queued: string[]; lacking: number } {
    const { mine, rank, isListed, isAwaited } = this.situation;
    const queued: string[] = [];
    const adopted: Claim[] = [];
    let lacking = this.#share(rank);
    for (const claim of mine) {
      this.#claimed.add(claim.part);
      if (claim.stage === "trying") this.#triesLeft--;
      const listed = isListed(claim.part);
      if (listed && claim.stage === "queued") queued.push(claim.part);
      else if (listed && claim.adopted) adopted.push(claim);
      else if (listed && lacking > 0) lacking--;
      else this.#decision.stop.push(claim.part);
    }
    lacking -= adopted.length;
    for (const { part, stage } of adopted) {
      if (lacking >= 0 || stage !== "held" || !isAwaited(part)) continue;
      this.#decision.stop.push(part);
      lacking++;
    }
    return { queued, lacking };
  }

  /** Returns how many parts the older workers lack. Each worker skips that many, so they ask for different parts. */
  #skipped(): number {
    return this.#surplus.slice(0, this.situation.rank).reduce((sum, surplus) => sum + Math.max(0, -surplus), 0);
  }

  #mayAsk(part: string): boolean {
    return !this.#claimed.has(part) && !this.situation.isResting(part);
  }

  /**
   * Tries for up to `wanted` free parts. Returns how many it has found, including those that it can't try yet. If a
   * resting part did not count, a worker whose view lags would take the next worker's parts, and so would that one.
   */
  #takeFree(wanted: number): number {
    const first = this.#skipped();
    let found = 0;
    for (let i = 0; i < this.#free.length && found < wanted; i++) {
      const part = this.situation.parts[this.#free[(first + i) % this.#free.length]];
      if (!this.#claimed.has(part)) found++;
      if (this.#triesLeft <= 0 || !this.#mayAsk(part)) continue;
      this.#triesLeft--;
      this.#claimed.add(part);
      this.#decision.take.push(part);
    }
    return found;
  }

  /** Tries for the parts that have been free for long enough. Each worker begins at another one. */
  #adopt(): void {
    const { parts, seats, rank } = this.situation;
    const [room, first] = [this.#adoptionRoom(), Math.floor((rank * this.#free.length) / seats.length)];
    for (let i = 0; i < this.#free.length && this.#decision.adopt.length < room; i++) {
      const index = this.#free[(first + i) % this.#free.length];
      if (!this.#mayAsk(parts[index])) continue;
      const waitMs = this.#untilAdoption(index);
      if (waitMs > 0) againIn(this.#decision, waitMs);
      else this.#decision.adopt.push(parts[index]);
    }
  }

  /**
   * Returns how many parts the worker may try to adopt now. If its view lags or a quota is reached, many parts only
   * seem to be available, and all workers would try them all. So it begins with one try, and each success allows one
   * more. A try counts until it has succeeded, or until the rest after its failure is over.
   */
  #adoptionRoom(): number {
    const { parts, mine, isResting } = this.situation;
    let room = 1;
    for (const { adopted, stage } of mine) if (adopted) room += stage === "held" ? 1 : -1;
    for (const index of this.#free) if (!this.#claimed.has(parts[index]) && isResting(parts[index])) room--;
    return Math.min(room, this.#triesLeft);
  }

  /** Returns how much longer the part at an index must stay free before this worker adopts it. */
  #untilAdoption(index: number): number {
    const { parts, seats, rank, quietMs } = this.situation;
    const freeMs = this.situation.freeMs(parts[index]);
    const distance = (rank + seats.length - (index % seats.length)) % seats.length;
    const bitLength = 32 - Math.clz32(distance);
    const delayMs = ADOPT_AFTER_MS + ADOPT_STEP_MS * Math.min(bitLength, MAX_STEPS);
    const patienceMs = MAX_PATIENCE_MS + PATIENCE_PER_PART_MS * this.situation.takenSince(parts[index]);
    return Math.max(delayMs - freeMs, Math.min(QUIET_MS - quietMs, patienceMs - freeMs));
  }

  /** Keeps the worker in the queues of as many parts as it lacks, if their holders have a surplus. */
  #queue(queued: string[], lacking: number): void {
    let room = WINDOW;
    for (const part of queued) {
      const holder = this.#holderOf(part);
      const isFutile = holder !== undefined && holder !== this.situation.rank && this.#surplus[holder] <= 0;
      if (lacking <= 0 || isFutile) this.#decision.stop.push(part);
      else [lacking, room] = [lacking - 1, room - 1];
    }
    if (lacking <= 0) return;
    const [offers, first] = [this.#offers(), this.#skipped()];
    for (let i = 0; i < Math.min(lacking, room, offers.length); i++) {
      this.#decision.queue.push(offers[(first + i) % offers.length]);
    }
  }

  /** Returns adopted parts that nobody waits for, and that their holders would give up besides the awaited ones. */
  #offers(): string[] {
    const { isAwaited, isResting } = this.situation;
    const spare = this.#surplus.slice();
    const open: { part: string; holder: number }[] = [];
    for (const { part, holder } of this.#adopted) {
      if (isAwaited(part) || this.#claimed.has(part)) spare[holder]--;
      else if (!isResting(part) && !this.#shyMs(part)) open.push({ part, holder });
    }
    return open.filter(({ holder }) => spare[holder]-- > 0).map(({ part }) => part);
  }
}
