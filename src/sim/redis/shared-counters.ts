/**
 * Pairs of counters that all Redis connections compete for. Transactions and scripts increment both counters of a pair, so these checks
 * hold whatever becomes of a request:
 * - both counters are equal in every reply, and no two increments return the same count;
 * - a reply includes the increments that were acknowledged before its request was sent;
 * - no counter decreases within the replies of a connection.
 */
import type { Random } from "../../foundation/base/random.ts";
import type { Reply } from "../../streams/import/resp/reply-parser.ts";
import { pick } from "../pick.ts";
import type { Operation } from "./operation.ts";
import type { Command } from "./redis-model.ts";

/** The prefix of the keys that all connections use. */
export const SHARED_PREFIX = "redis-shared:";
const PAIRS = [0, 1, 2];
const SIDES = ["left", "right"];

/** The declared key selects the pair, so an attempt that holds its lock goes on to keys that others may have locked. */
const INCREMENT_NEXT = `local reply = {redis.call('INCR', KEYS[1]) % ${PAIRS.length}}
for _, side in ipairs(ARGV) do
  local key = '${SHARED_PREFIX}' .. side .. reply[1]
  reply[#reply + 1] = (redis.call('GET', key) or 0) + 1
  redis.call('SET', key, reply[#reply])
end
return reply`;

/** By key, the last count that one connection has received. */
export type SeenCounts = Map<string, number>;

export class SharedCounters {
  /** Whether a counter was evicted, or a full node may refuse one increment of a pair. */
  isUnknown = false;
  /** The highest acknowledged count of each pair. */
  readonly #acknowledged = PAIRS.map(() => 0);
  readonly #increments = new Set<string>();

  /** Reads every pair. */
  audit(): Operation[] {
    return PAIRS.map((pair) => this.#read("MGET", pair, keysOf(pair), new Map()));
  }

  /** Draws operations on the counters. They must be sent at once. */
  draw(random: Random, seen: SeenCounts): Operation[] {
    const pair = pick(random, PAIRS);
    const keys = keysOf(pair);
    const dice = random.nextBelow(4);
    if (dice === 0)
      return [this.#read("MGET", pair, keys, seen), this.#read("GET", pair, [pick(random, keys)], seen)];
    if (dice === 1)
      return [this.#increment([["MULTI"], ...keys.map((key) => ["INCR", key]), ["EXEC"]], [pair], seen)];
    const cursor = `${SHARED_PREFIX}cursor${random.nextBelow(4)}`;
    return [this.#increment([["EVAL", INCREMENT_NEXT, "1", cursor, ...SIDES]], [], seen)];
  }

  #read(name: string, pair: number, keys: readonly string[], seen: SeenCounts): Operation {
    const least = this.#acknowledged[pair] ?? 0;
    return {
      commands: [[name, ...keys]],
      check: (reply) => this.#check(keys, numbersIn(reply), least, seen),
    };
  }

  /** Builds an increment of a pair. `known` holds the pair's number, or is empty if the reply begins with it. */
  #increment(commands: readonly Command[], known: readonly number[], seen: SeenCounts): Operation {
    const before = [...this.#acknowledged];
    const check = (reply: Reply): string | null => {
      const [pair = 0, ...counts] = [...known, ...numbersIn(reply)];
      const [count = 0] = counts;
      if (this.#increments.has(`${pair} ${count}`) && !this.isUnknown)
        return "another increment has returned the same count";
      this.#increments.add(`${pair} ${count}`);
      this.#acknowledged[pair] = Math.max(count, this.#acknowledged[pair] ?? 0);
      return this.#check(keysOf(pair), counts, (before[pair] ?? 0) + 1, seen);
    };
    return { commands, check };
  }

  #check(keys: readonly string[], counts: readonly number[], least: number, seen: SeenCounts): string | null {
    if (this.isUnknown) return null;
    const [count = 0] = counts;
    if (keys.some((_, at) => counts[at] !== count)) return "expected equal counts";
    if (count < least) return `expected at least ${least}, after the acknowledged increments`;
    for (const key of keys) {
      if (count < (seen.get(key) ?? 0)) return `an earlier reply of the connection had ${seen.get(key)}`;
      seen.set(key, count);
    }
    return null;
  }
}

function keysOf(pair: number): string[] {
  return SIDES.map((side) => `${SHARED_PREFIX}${side}${pair}`);
}

function numbersIn(reply: Reply): number[] {
  return (Array.isArray(reply) ? reply : [reply]).map(Number);
}
