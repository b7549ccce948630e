/**
 * Counts the key prefixes behind cross-shard work, to suggest placement rules. It keeps the most frequent ones by the algorithm of
 * Misra and Gries, so a count is a lower bound, and halves all counts every ten minutes.
 */

import { keyOf } from "../../foundation/base/databases.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { KeyRules, PATTERN_BYTES_MAX, patternProblem } from "../../foundation/sharding/key-rules.ts";

const PATTERNS_MAX = 64;
const HALF_LIFE_MS = 600_000;
const SEPARATOR = ":";

export class CrossShardPrefixes {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #counts = new Map<string, number>();
  #halvedAtMs: number;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
    this.#halvedAtMs = clock.nowMs();
  }

  /** Counts the common prefix of the `keys` of one command, script or transaction that involved several shards. */
  note(keys: readonly string[]): void {
    const pattern = patternFor(keys);
    if (pattern === null) return;
    this.#age();
    const count = this.#counts.get(pattern);
    if (count !== undefined || this.#counts.size < PATTERNS_MAX) this.#counts.set(pattern, (count ?? 0) + 1);
    else this.#lower((each) => each - 1);
  }

  /** Returns each pattern with the number of recent operations that it would have kept on one shard. */
  counts(): readonly (readonly [pattern: string, operations: number])[] {
    this.#age();
    return [...this.#counts];
  }

  #age(): void {
    const halvings = Math.floor((this.#clock.nowMs() - this.#halvedAtMs) / HALF_LIFE_MS);
    if (halvings < 1) return;
    this.#halvedAtMs += halvings * HALF_LIFE_MS;
    this.#lower((count) => Math.floor(count / 2 ** halvings));
  }

  #lower(lowered: (count: number) => number): void {
    for (const [pattern, count] of this.#counts) {
      if (lowered(count) > 0) this.#counts.set(pattern, lowered(count));
      else this.#counts.delete(pattern);
    }
  }
}

/** Returns the common prefix up to a colon. Its last part, and parts with digits, become wildcards, unless they come first. */
function patternFor(names: readonly string[]): string | null {
  if (names.length < 2) return null;
  const keys = names.map(keyOf);
  const first = keys[0] as string;
  let common = Math.min(first.length, PATTERN_BYTES_MAX);
  for (const key of keys) {
    let same = 0;
    while (same < common && key.charCodeAt(same) === first.charCodeAt(same)) same++;
    common = same;
  }
  if (!first.slice(0, common).includes(SEPARATOR)) return null;
  const parts = first.slice(0, common).split(SEPARATOR).slice(0, -1);
  const pattern = parts
    .map((part, at) => (at > 0 && (at === parts.length - 1 || /\d/.test(part)) ? "*" : part) + SEPARATOR)
    .join("");
  if (patternProblem(pattern) !== null) return null;
  const rules = new KeyRules(pattern);
  return keys.every((key) => rules.prefixEnd(key, 0, key.length) >= 0) ? pattern : null;
}
