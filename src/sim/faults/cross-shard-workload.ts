/**
 * Scripts and commands whose keys are on several shards, beside plain reads and writes of the same keys. Three things are checked: scripts that
 * read strings and write them back longer are strictly serializable; elements that move between lists are neither lost nor
 * doubled; and a key that is renamed repeatedly appears exactly once in every key listing.
 */

import { hash } from "node:crypto";
import { CremaError } from "../../foundation/base/errors.ts";
import { ANY_SHARD } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { faultError } from "../../requests/contracts/promised-reply.ts";
import type { Router } from "../../requests/routing/router.ts";
import type { RunScriptOp } from "../../storage/shard/ops/scripts.ts";
import { ErrorReply, needsOtherShards, type Reply } from "../../storage/shard/reply.ts";
import type { ReplySink } from "../../storage/shard/shard-api.ts";
import type { Program } from "../program.ts";
import { findAnomaly, type ListTransaction } from "../serializability/check-lists.ts";
import { type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import { numbersIn } from "./list-steps.ts";
import type { ProgramStep } from "./program-faults.ts";

/** The string keys. They are of several key families, so that batches of one node compete too. Some share a shard. */
const TEXTS = ["x:{a}1", "y:{a}2", "z:{a}3", "x:{b}4", "y:{b}5", "z:6"];
const LISTS = ["belt:1", "belt:2", "belt:3"];
const MINTED = "belt:minted";
const BATONS = ["baton:1", "baton:2", "baton:3", "baton:4"];
const TIMEOUT_MS = 3_000;

const SKIPPED = "-";
/** ARGV: a number, how many keys it is appended to, and the keys. The first value selects further reads, so a retry may need other keys. */
const APPEND = `local seen, choice = {}, (redis.call('GET', ARGV[3]) or ''):byte(-2) or 0
for at = 3, #ARGV do
  local appends = at - 2 <= tonumber(ARGV[2])
  local text = (appends or (choice + at) % 2 == 0) and (redis.call('GET', ARGV[at]) or '') or '${SKIPPED}'
  if appends then text = text .. ARGV[1] .. ' ' redis.call('SET', ARGV[at], text) end
  seen[#seen + 1] = text
end
return table.concat(seen, '|')`;
/** A script that adds or moves an element, and counts the missing ones. A few elements make a list too large to copy to another node. */
const MINT = `if tonumber(redis.call('GET', ARGV[1]) or 0) < 12 then
  redis.call('RPUSH', ARGV[2], string.rep('e', 6000)) redis.call('INCR', ARGV[1])
else redis.call('RPOPLPUSH', ARGV[2], ARGV[3]) end
local missing = tonumber(redis.call('GET', ARGV[1]))
for at = 2, #ARGV do missing = missing - redis.call('LLEN', ARGV[at]) end
return tostring(missing)`;
const FIND_BATON = `local found = #redis.call('KEYS', 'baton:*')
if found == 0 then redis.call('SADD', ARGV[1], 'b') end
return tostring(found)`;

export class CrossShardWorkload implements CheckedWorkload {
  readonly options = {
    kind: "cross-shard",
    does: "run commands and scripts across shards",
    tasksMax: 6,
    stepsMax: 30,
    thinkMs: 4,
  } as const;
  readonly promise = "commands and scripts across shards are strictly serializable";
  readonly #history = new Map<number, ListTransaction>();
  readonly #nowMs: () => number;
  #lastId = 0;
  #hasBaton = false;
  #violation: string | null = null;
  #isUncheckable = false;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  evicted(key: string): void {
    this.#isUncheckable ||= [...TEXTS, ...LISTS, MINTED, ...BATONS].includes(key);
  }

  draw(random: Random): ProgramStep {
    const texts = random.shuffle([...TEXTS]).slice(0, random.nextBetween(2, TEXTS.length));
    const appends = random.nextBetween(1, Math.min(3, texts.length));
    const [lists, batons] = [random.shuffle([...LISTS]), random.shuffle([...BATONS])];
    const [choice, declaresAll] = [random.nextBelow(20), random.nextBelow(2) === 0];
    return async (program) => {
      const { router } = program.source;
      // A client has no cross-shard execution.
      if (router.crossShard === null || choice < 2)
        await this.#readOrAppend(router, texts[0] as string, declaresAll);
      else if (choice < 9) await this.#append(router, texts, appends, declaresAll);
      else if (choice < 12) await this.#read(router, texts);
      else if (choice < 15) await this.#mint(router, lists, declaresAll);
      else if (choice < 17) await outcomeOf(move(router, lists, declaresAll));
      else if (choice < 18) await this.#findBaton(router, batons[0] as string);
      else for (const from of batons.slice(1)) await outcomeOf(rename(router, from, batons[0] as string));
    };
  }

  async check({ source: { router } }: Program): Promise<string | null> {
    if (this.#lastId === 0 || this.#isUncheckable) return null;
    await this.#read(router, TEXTS);
    await this.#mint(router, LISTS, true);
    await this.#findBaton(router, BATONS[0] as string);
    return this.#isUncheckable ? null : (this.#violation ?? findAnomaly([...this.#history.values()]));
  }

  #append(router: Router, keys: readonly string[], appends: number, declaresAll: boolean): Promise<void> {
    return this.#record(keys, keys.slice(0, appends), async (id) => {
      const args = [`${id}`, `${appends}`, ...keys];
      return (await runScript(router, APPEND, declaresAll ? keys : keys.slice(0, 1), args)).split("|");
    });
  }

  #read(router: Router, keys: readonly string[]): Promise<void> {
    const steps = keys.map(
      (key) => ({ shard: ANY_SHARD, command: null, query: { type: "get", key } }) as const,
    );
    return this.#record(
      keys,
      [],
      async () => (await ask((sink) => router.transact(steps, [], TIMEOUT_MS, sink))) as Reply[],
    );
  }

  #readOrAppend(router: Router, key: string, appends: boolean): Promise<void> {
    const shard = router.shardOf(key);
    return this.#record(appends ? [] : [key], appends ? [key] : [], async (id) => [
      await ask((sink) =>
        appends
          ? router.write(shard, { type: "append", key, value: `${id} ` }, TIMEOUT_MS, sink)
          : router.read(shard, { type: "get", key }, "linearizable", TIMEOUT_MS, sink),
      ),
    ]);
  }

  /** Runs a transaction and records it in the history. `run` resolves with the values of `reads`. */
  async #record(
    reads: readonly string[],
    appends: readonly string[],
    run: (id: number) => Promise<readonly Reply[]>,
  ): Promise<void> {
    const id = ++this.#lastId;
    const asked = { id, appends, reads: null, invokedAtMs: this.#nowMs(), returnedAtMs: Infinity };
    this.#history.set(id, asked);
    const texts = await outcomeOf(run(id));
    if (!(texts instanceof CremaError)) {
      const seen = new Map<string, readonly number[]>();
      for (const [at, key] of reads.entries())
        if (texts[at] !== SKIPPED) seen.set(key, numbersIn(texts[at] || null));
      this.#history.set(id, { ...asked, reads: seen, returnedAtMs: this.#nowMs() });
    } else if (texts.code === "CREMA_INTERNAL") this.#violation ??= texts.message;
    else if (!texts.ambiguous) this.#history.delete(id);
  }

  async #mint(router: Router, lists: readonly string[], declaresAll: boolean): Promise<void> {
    const keys = [MINTED, ...lists];
    const missing = await outcomeOf(runScript(router, MINT, declaresAll ? keys : [lists[0] as string], keys));
    if (missing instanceof CremaError)
      this.#isUncheckable ||= missing.code === "CREMA_CAPACITY" && missing.ambiguous;
    if (typeof missing === "string" && missing !== "0")
      this.#violation ??= `the lists lack ${missing} elements`;
  }

  async #findBaton(router: Router, name: string): Promise<void> {
    const expected = this.#hasBaton ? ["1"] : ["0", "1"];
    const found = await outcomeOf(runScript(router, FIND_BATON, [name], [name]));
    if (typeof found !== "string") return;
    this.#hasBaton = true;
    if (!expected.includes(found))
      this.#violation ??= `a key that is only ever renamed was listed ${found} times`;
  }
}

function ask(start: (sink: ReplySink) => void): Promise<Reply> {
  return new Promise((reply, fail) => start({ reply, fail }));
}

function move(router: Router, [from = "", to = ""]: readonly string[], waits: boolean): Promise<Reply> {
  const args = ["blmove", from, to, "left", "right", "0.2"];
  return ask((sink) =>
    waits
      ? router.wait(ANY_SHARD, { args }, 200, TIMEOUT_MS, sink)
      : router.write(ANY_SHARD, { type: "call", args }, TIMEOUT_MS, sink),
  );
}

function rename(router: Router, from: string, to: string): Promise<Reply> {
  return ask((sink) =>
    router.write(ANY_SHARD, { type: "rename", from, to, onlyIfAbsent: false }, TIMEOUT_MS, sink),
  );
}

/** Runs a script as the Redis server does. The script must return a string. */
async function runScript(
  router: Router,
  source: string,
  keys: readonly string[],
  args: readonly string[],
): Promise<string> {
  const shard = router.shardOf(keys[0] as string);
  const facts = { database: 0, isReadOnly: false, seed: 1, atMs: Math.floor(router.wallMs()), rights: "" };
  const order = { name: hash("sha1", source), keys, args, shard, ...facts, ...router.shardMap.layout };
  const command: RunScriptOp = { type: "run-script", source, order };
  let reply = keys.length > 1 ? null : await ask((sink) => router.write(shard, command, TIMEOUT_MS, sink));
  if (reply === null || needsOtherShards(reply))
    reply = await ask((sink) => router.write(ANY_SHARD, command, TIMEOUT_MS, sink));
  if (!(reply instanceof ErrorReply)) return String((reply as readonly Reply[])[1]);
  // At the memory limit, a script on one shard keeps what it wrote before the error.
  if (reply.text.startsWith("OOM")) throw new CremaError("CREMA_CAPACITY", reply.text, { ambiguous: true });
  throw faultError(reply);
}
