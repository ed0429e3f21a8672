// The cluster's totals, each with a chart of its recent values.
import { byId, fill, find, shape } from "./dom.js";
import { number } from "./words.js";

/** A chart has so many values, one for each status. */
const SAMPLES = 60;

/** @param {number[]} values */
function chart(values) {
  if (values.length < 2) return [];
  const top = Math.max(1, ...values);
  const points = values.map((value, i) => `${(100 * i) / (values.length - 1)},${29 - (26 * value) / top}`).join(" ");
  return [shape("polygon", { points: `0,30 ${points} 100,30` }), shape("polyline", { points })];
}

export class Totals {
  /** @type {Map<string, number[]>} */
  #series = new Map();
  /** @type {{ at: number, grants: number } | undefined} */
  #last;

  /** @param {import("./api.js").Status["counts"]} counts */
  show(counts) {
    this.#add("locks", counts.locks);
    this.#add("waiters", counts.waiters);
    this.#add("sessions", counts.sessions);
    const [at, grants] = [performance.now(), Number(counts.grants)];
    if (this.#last) this.#add("grants", Math.max(0, (1000 * (grants - this.#last.grants)) / (at - this.#last.at)));
    this.#last = { at, grants };
  }

  /**
   * @param {string} name
   * @param {number} value
   */
  #add(name, value) {
    const values = [...(this.#series.get(name) ?? []), value].slice(-SAMPLES);
    this.#series.set(name, values);
    fill(byId(`total-${name}`), number(Math.round(value)));
    fill(find(`#trend-${name}`, SVGElement), ...chart(values));
  }
}
