// The remaining leases and maximum times of the grants in the panel. A renewal is no event, so the page asks for them.
import * as api from "./api.js";
import { Poll } from "./poll.js";
import * as words from "./words.js";

/** @typedef {import("./mirror.js").Entry} Entry */

/** Milliseconds between two requests. */
const INTERVAL = 1000;

/** The maximum number of holders in a request. It is above the panel's, whose filter may skip some. */
const MAX_HOLDERS = 100;

export class Leases {
  /** @type {Poll<api.ShownLock[]>} */
  #poll;

  /** @param {() => void} onChange */
  constructor(onChange) {
    this.#poll = new Poll(INTERVAL, onChange);
  }

  /**
   * @param {string} name "" for none
   * @param {Entry} [first] the holder to begin with, if that is not the oldest
   */
  follow(name, first) {
    const after = first ? String(BigInt(first.place) - 1n) : "0";
    this.#poll.follow(name && `${after} ${name}`, () => api.grants(name, after, MAX_HOLDERS));
  }

  /**
   * Puts a grant's times into words. Each is empty if the grant has none, or if it is not known.
   * @param {Entry} grant
   */
  of(grant) {
    const shown = this.#poll.answer?.find(
      ({ token, place }) => token === grant.token && (!Number(place) || place === grant.place),
    );
    if (!shown || grant.state !== "held") return { lease: "", maximum: "" };
    const maximum = words.milliseconds(shown.atMost);
    const rest = Math.min(maximum, grant.since + maximum - api.now());
    return {
      lease: `${words.atMost(words.milliseconds(shown.left))} left`,
      maximum: maximum ? `${words.atMost(rest)} left of ${words.atMost(maximum)}` : "",
    };
  }
}
