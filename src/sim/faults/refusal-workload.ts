/**
 * Every kind of write of the data API, with short deadlines and aborts, each on keys of its own. If a call fails with `ambiguous: false`, its
 * keys must be at the end of the run exactly as they were before the call.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { CremaCache } from "../../library/api/crema-cache.ts";
import type { CallOptions } from "../../requests/contracts/call-options.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { Program } from "../program.ts";
import { type CheckedWorkload, drawCallOptions, outcomeOf } from "./checked-workload.ts";
import type { ProgramStep } from "./program-faults.ts";

const FIELDS = ["a", "b", "c"];
const READ_TIMEOUT_MS = 5_000;
const HOUR_MS = 3_600_000;

/** A call on the keys `${name}:a`, `${name}:b` and `${name}:c`. */
type Call = (cache: CremaCache, name: string, options: CallOptions) => Promise<unknown>;

const putAll: Call = (cache, name, options) =>
  cache.namespace(name).setMany(
    FIELDS.map((field) => [field, 1]),
    options,
  );
const putOne: Call = (cache, name, options) => cache.put(`${name}:a`, "1", options);
const setField: Call = (cache, name, options) => cache.hash(`${name}:a`).set("field", "1", options);
const push: Call = (cache, name) => cache.list(`${name}:a`).push("1");
const addMember: Call = (cache, name) => cache.set(`${name}:a`).add("1");
const addScored: Call = (cache, name, options) => cache.sortedSet(`${name}:a`).add("1", 1, options);

/** By name: the call, and what must exist before it. */
const CALLS: Readonly<Record<string, readonly [call: Call, setUp?: Call]>> = {
  put: [putOne],
  cas: [(cache, name, options) => cache.cas(`${name}:a`, 0, "1", options)],
  increment: [(cache, name, options) => cache.increment(`${name}:a`, 1, options)],
  delete: [(cache, name, options) => cache.delete(`${name}:a`, options), putOne],
  expire: [(cache, name, options) => cache.expire(`${name}:a`, HOUR_MS, options), putOne],
  transaction: [
    (cache, name, options) =>
      cache.transaction(
        FIELDS.map((field) => ({ type: "increment", key: `${name}:${field}` })),
        options,
      ),
  ],
  "transaction with versions": [
    (cache, name, options) =>
      cache.transaction(
        FIELDS.map((field) => ({ type: "put", key: `${name}:${field}`, value: "1" })),
        { ...options, ifVersions: { [`${name}:a`]: 0 } },
      ),
  ],
  "namespace.setMany": [putAll],
  "namespace.clear": [(cache, name) => cache.namespace(name).clear(), putAll],
  "hash.set": [setField],
  "hash.increment": [(cache, name, options) => cache.hash(`${name}:a`).increment("field", 1, options)],
  "hash.delete": [(cache, name, options) => cache.hash(`${name}:a`).delete("field", options), setField],
  "list.push": [push],
  "list.remove": [(cache, name, options) => cache.list(`${name}:a`).remove("1", options), push],
  "list.shift": [(cache, name, options) => cache.list(`${name}:a`).shift(options), push],
  "list.pop, waiting": [
    (cache, name, options) => cache.list(`${name}:a`).pop({ ...options, waitMs: 100 }),
    push,
  ],
  "set.add": [addMember],
  "set.pop": [(cache, name, options) => cache.set(`${name}:a`).pop(options), addMember],
  "sortedSet.add": [addScored],
  "sortedSet.popMin": [(cache, name, options) => cache.sortedSet(`${name}:a`).popMin(options), addScored],
  "stream.add": [(cache, name, options) => cache.stream(`${name}:a`).add({ field: 1 }, options)],
};

interface Refusal {
  readonly what: string;
  readonly name: string;
  readonly before: string;
}

export class RefusalWorkload implements CheckedWorkload {
  readonly options = {
    kind: "impatient-calls",
    does: "make impatient calls",
    tasksMax: 6,
    stepsMax: 15,
    thinkMs: 60,
  } as const;
  readonly promise = "a call that fails without ambiguity has changed nothing";
  readonly #refusals: Refusal[] = [];
  readonly #evicted = new Set<string>();
  #calls = 0;

  evicted(key: string): void {
    this.#evicted.add(key);
  }

  draw(random: Random): ProgramStep {
    // Calls of several writes have the most ways to fail in part.
    const isSeveral = random.nextBelow(3) === 0;
    const kinds = Object.entries(CALLS).filter(([kind]) => !isSeveral || kind.startsWith("namespace."));
    const [kind, [call, setUp]] = kinds[random.nextBelow(kinds.length)] as (typeof kinds)[number];
    const optionsFor = drawCallOptions(random);
    return async (program) => {
      const { cache } = program;
      const name = `call-${++this.#calls}`;
      const prepare = async (): Promise<string> => {
        if (setUp === undefined) return ABSENT;
        await setUp(cache, name, {});
        return stateOf(program, name);
      };
      const before = await outcomeOf(prepare());
      if (before instanceof CremaError) return;
      const outcome = await outcomeOf(call(cache, name, optionsFor(program)));
      if (outcome instanceof CremaError && !outcome.ambiguous)
        this.#refusals.push({
          what: `${kind} on ${program.name} failed with "${outcome.message}"`,
          name,
          before,
        });
      // Frees the memory without waiting: the next call should meet the same faults.
      else for (const key of keysOf(name)) void outcomeOf(cache.delete(key));
    };
  }

  async check(program: Program): Promise<string | null> {
    const states = await Promise.all(this.#refusals.map(({ name }) => stateOf(program, name)));
    for (const [at, after] of states.entries()) {
      const { what, name, before } = this.#refusals[at] as Refusal;
      if (after !== before && !keysOf(name).some((key) => this.#evicted.has(key)))
        return `${what}, but the keys of ${name} changed from [${before}] to [${after}]`;
    }
    return null;
  }
}

const ABSENT = FIELDS.map(() => "absent").join(", ");

function keysOf(name: string): readonly string[] {
  return FIELDS.map((field) => `${name}:${field}`);
}

/** The version of each key, and whether it expires. */
async function stateOf({ source: { router } }: Program, name: string): Promise<string> {
  const states = keysOf(name).map(async (key) => {
    const query = { type: "get-versioned", key } as const;
    const found = await promisedReply((sink) =>
      router.read(router.shardOf(key), query, "linearizable", READ_TIMEOUT_MS, sink),
    );
    if (found === null) return "absent";
    const [, version, remainingMs] = found as readonly [unknown, number, number];
    return `version ${version}${remainingMs < 0 ? "" : " with TTL"}`;
  });
  return (await Promise.all(states)).join(", ");
}
