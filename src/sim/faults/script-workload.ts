/**
 * Scripts that move an amount from a declared key to an undeclared one, alone and inside transactions over several shards, while other
 * transactions and reads lock the same shards. Checks that no script or transaction is half applied, that a transaction without
 * conditions never resolves null, that no two increments of a counter return the same sum, that no replaced function runs, and
 * that a snapshot for a backup holds each transaction that was acknowledged before it.
 */

import { hash } from "node:crypto";
import { CremaError } from "../../foundation/base/errors.ts";
import { ANY_SHARD } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import { atReadBarrier } from "../../requests/replica/read-barrier.ts";
import { MEMBERS_AT_ONCE_MAX } from "../../storage/shard/execution/arguments.ts";
import type { RunScriptOp } from "../../storage/shard/ops/scripts.ts";
import type { TransactionStep } from "../../storage/shard/shard-api.ts";
import type { FleetLife } from "../machine.ts";
import type { Program } from "../program.ts";
import { ENTRY } from "../virtual-process.ts";
import { type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import type { ProgramStep } from "./program-faults.ts";

const MOVE = "redis.call('DECR', KEYS[1]) return redis.call('INCR', ARGV[1])";
/** A script that exceeds its memory limit between its two writes. */
const OVERSIZED_MOVE = "redis.call('DECR', KEYS[1]) string.rep('x', 2^30) return redis.call('INCR', ARGV[1])";
const COUNT = "return redis.call('INCR', ARGV[1])";
const TAGS = ["{north}", "{east}", "{south}", "{west}"];
const COUNTERS = ["tally-1", "tally-2", "tally-3", "tally-4", "tally-5"];
const TIMEOUT_MS = 3_000;

export class ScriptWorkload implements CheckedWorkload {
  readonly options = {
    kind: "scripts",
    does: "run scripts and transactions",
    tasksMax: 8,
    stepsMax: 40,
    thinkMs: 5,
  } as const;
  readonly promise = "scripts and transactions are applied whole, also in a backup";
  readonly #lives: () => readonly FleetLife[];
  readonly #evicted = new Set<string>();
  readonly #sums = new Set<string>();
  #functions = 0;
  #violation: string | null = null;

  /** `lives`: the members that may be asked for a backup. */
  constructor(lives: () => readonly FleetLife[]) {
    this.#lives = lives;
  }

  evicted(key: string): void {
    this.#evicted.add(key);
  }

  draw(random: Random): ProgramStep {
    const [tag = "", otherTag = ""] = random.shuffle([...TAGS]);
    const choice = random.nextBelow(15);
    const source = random.nextBelow(5) === 0 ? OVERSIZED_MOVE : MOVE;
    if (choice < 3) return (program) => runScript(program, tag, source);
    if (choice < 4) return (program) => runScriptsTogether(program, [tag, otherTag], source);
    if (choice < 6) return async ({ cache }) => void (await outcomeOf(cache.consistentGet(`${tag}to`)));
    if (choice < 7) return async (program) => void (await outcomeOf(this.#audit(program)));
    if (choice < 8) return (program) => exceedLimit(program, tag, otherTag);
    if (choice === 14) return (program) => this.#replaceFunction(program);
    const counters = random.shuffle([...COUNTERS]).slice(0, 3);
    if (choice < 11) return (program) => this.#countByScript(program, counters[0] as string);
    return (program) => this.#count(program, counters);
  }

  async check(program: Program): Promise<string | null> {
    await this.#audit(program);
    return this.#violation;
  }

  async #audit({ cache }: Program): Promise<void> {
    const keys = TAGS.flatMap((tag) => [`${tag}from`, `${tag}to`]);
    const values = await cache.transaction(keys.map((key) => ({ type: "get", key }) as const));
    if (values === null) {
      this.#violation ??= "a read-only transaction without conditions resolved null";
      return;
    }
    for (const [at, tag] of TAGS.entries()) {
      const [from, to] = [Number(values[2 * at]), Number(values[2 * at + 1])];
      if (from + to !== 0 && !this.#evicted.has(`${tag}from`) && !this.#evicted.has(`${tag}to`))
        this.#violation ??= `scripts took ${-from} from ${tag}from, and ${to} arrived`;
    }
  }

  async #count({ cache }: Program, keys: readonly string[]): Promise<void> {
    const sums = await outcomeOf(cache.transaction(keys.map((key) => ({ type: "increment", key }) as const)));
    if (sums === null) this.#violation ??= "a transaction without conditions resolved null";
    else if (!(sums instanceof CremaError))
      for (const [at, key] of keys.entries()) this.#counted(key, Number(sums[at]));
  }

  /** The script declares only another key of the counter's shard, so it finds the locks on the counter while it runs. */
  async #countByScript(program: Program, key: string): Promise<void> {
    const { shard, command } = scriptStep(program, COUNT, `{${key}}declared`, key);
    const reply = await outcomeOf(
      promisedReply((sink) => program.source.router.write(shard, command, TIMEOUT_MS, sink)),
    );
    const sum: unknown = Array.isArray(reply) ? reply.at(-1) : null;
    if (typeof sum === "number") this.#counted(key, sum);
  }

  /** Loads and replaces a function that returns its version. Then every member runs it across shards, also one whose replicas are behind. */
  async #replaceFunction(program: Program): Promise<void> {
    const { router } = program.source;
    const name = `version${++this.#functions}`;
    for (const version of [1, 2]) {
      const source = `#!lua name=${name}\nredis.register_function('${name}', function() return ${version} end)`;
      const command = { type: "change-libraries", removed: [], added: [source], replaces: true } as const;
      const steps = router.shardMap.ids.map((shard) => ({ shard, command, query: null }));
      const replies = await outcomeOf(promisedReply((sink) => router.transact(steps, [], TIMEOUT_MS, sink)));
      if (!Array.isArray(replies) || !replies.every(Array.isArray)) return;
    }
    const order = { ...scriptStep(program, "", name, "").command.order, name };
    for (const { node, process } of this.#lives()) {
      if (!node.control.isListed) continue;
      process.enter(ENTRY.client, this.#functions, async () => {
        const reply = await outcomeOf(
          promisedReply((sink) =>
            node.router.write(ANY_SHARD, { type: "call-function", order }, TIMEOUT_MS, sink),
          ),
        );
        if (Array.isArray(reply) && reply.at(-1) === 1)
          this.#violation ??= `the function ${name} ran after it was replaced`;
      });
    }
  }

  #counted(key: string, sum: number): void {
    const name = `${key} reached ${sum}`;
    if (this.#sums.has(name) && !this.#evicted.has(key)) this.#violation ??= `${name} twice`;
    this.#sums.add(name);
    this.#checkBackup(key, sum);
  }

  /** Passes the barrier that backups and feeds begin with, on each member that believes it leads the shard of `key`. */
  #checkBackup(key: string, acknowledged: number): void {
    for (const { node, process } of this.#lives()) {
      if (!node.control.isListed) continue;
      const shard = node.router.shardOf(key);
      if (node.shards.group(shard)?.isLeader !== true) continue;
      process.enter(ENTRY.client, acknowledged, async () => {
        const held = await outcomeOf(
          atReadBarrier(node.shards, node.clock, shard, (_, cache) =>
            // A split may have moved the key to a child meanwhile.
            cache.fence?.admits(key) === false ? null : Number(cache.query({ type: "get", key }, null)),
          ),
        );
        if (typeof held === "number" && held < acknowledged && !this.#evicted.has(key))
          this.#violation ??= `${key} was acknowledged as ${acknowledged}, and a later backup has ${held}`;
      });
    }
  }
}

async function runScript(program: Program, tag: string, source: string): Promise<void> {
  const { shard, command } = scriptStep(program, source, `${tag}from`, `${tag}to`);
  await outcomeOf(promisedReply((sink) => program.source.router.write(shard, command, TIMEOUT_MS, sink)));
}

/** Runs one script per tag in a single transaction, as MULTI does. */
async function runScriptsTogether(program: Program, tags: readonly string[], source: string): Promise<void> {
  const steps = tags.map((tag) => scriptStep(program, source, `${tag}from`, `${tag}to`));
  await outcomeOf(program.source.cache.transactionWith([], steps, { timeoutMs: TIMEOUT_MS }));
}

/** Takes an amount from `tag`, in a transaction whose step on `otherTag` is refused for its number of members. */
async function exceedLimit({ source: { router } }: Program, tag: string, otherTag: string): Promise<void> {
  const args = ["SRANDMEMBER", `${otherTag}set`, `${-MEMBERS_AT_ONCE_MAX - 1}`];
  const steps: TransactionStep[] = [
    { shard: router.shardOf(tag), command: { type: "increment", key: `${tag}from`, by: -1 }, query: null },
    { shard: router.shardOf(otherTag), command: null, query: { type: "call", args } },
  ];
  await outcomeOf(promisedReply((sink) => router.transact(steps, [], TIMEOUT_MS, sink)));
}

/** Returns a step that runs `source` with the key `declared` and the argument `undeclared`. */
export function scriptStep(
  { source: { router }, process }: Program,
  source: string,
  declared: string,
  undeclared: string,
): TransactionStep & { readonly command: RunScriptOp } {
  const shard = router.shardOf(declared);
  const order = {
    name: hash("sha1", source),
    keys: [declared],
    args: [undeclared],
    database: 0,
    isReadOnly: false,
    seed: 1,
    atMs: Math.floor(process.wallMs()),
    shard,
    ...router.shardMap.layout,
    rights: "",
  };
  return { shard, command: { type: "run-script", source, order }, query: null };
}
