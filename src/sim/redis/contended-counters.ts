/**
 * Connections increment and read a few counters on all shards, in pipelines and alone, in transactions and in scripts. Each reply shows the
 * place of its request among those of a counter. One server could have given all replies only if these orders, the order of each
 * connection and real time together have no cycle.
 */
import type { Random } from "../../foundation/base/random.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { type Reply, ReplyError } from "../../streams/import/resp/reply-parser.ts";
import { pick } from "../pick.ts";
import { textOf } from "./operation.ts";
import type { Command } from "./redis-model.ts";
import type { RedisConnection } from "./redis-port.ts";

const CONTENDED_PREFIX = "redis-contended:";
const TAGS = 4;
const PIPELINES_MAX = 8;
const LENGTHS = [1, 1, 2, 4, 8];
/** Increments its declared key, and reads one that it finds only while it runs. */
const SCRIPT = "return { redis.call('incr', KEYS[1]), redis.call('get', ARGV[1]) }";

interface Access {
  readonly key: string;
  readonly writes: boolean;
}

/** A request or transaction. The last reply has a number for each access. */
interface Drawn {
  readonly commands: readonly Command[];
  readonly accesses: readonly Access[];
}

/** A request that has succeeded, or a moment at which a pipeline had ended. */
interface Step {
  readonly text: string;
  /** The steps that must have taken effect before it. */
  readonly after: Step[];
}

export class ContendedCounters {
  /** Whether one of the keys was evicted. */
  isUnknown = false;
  readonly prefix: string;
  readonly #random: Random;
  readonly #clock: Clock;
  readonly #steps: Step[] = [];
  /** The steps that have used each counter. A write of `n` has the place `2n`, and a read of `n` the place `2n + 1`. */
  readonly #uses = new Map<string, { readonly step: Step; readonly place: number }[]>();
  #now: Step = { text: "", after: [] };

  constructor(id: number, random: Random, clock: Clock) {
    this.prefix = `${CONTENDED_PREFIX}${id}:`;
    this.#random = random;
    this.#clock = clock;
  }

  /** Runs all connections, and returns what is wrong, or null. */
  async run(connections: readonly RedisConnection[]): Promise<string | null> {
    const locks = this.#random.nextBelow(2) === 0;
    await Promise.all(connections.map((connection) => this.#runClient(connection, locks)));
    return this.isUnknown ? null : (this.#orderUses() ?? cycleIn(this.#steps));
  }

  async #runClient(connection: RedisConnection, locks: boolean): Promise<void> {
    const random = this.#random;
    for (let left = PIPELINES_MAX; left > 0 && connection.isOpen; left--) {
      const pipeline = Array.from({ length: pick(random, LENGTHS) }, () => this.#draw(locks));
      let previous = this.#now;
      const replies = await connection.send(pipeline.flatMap(({ commands }) => commands));
      for (const drawn of pipeline) {
        const reply = replies.splice(0, drawn.commands.length)[drawn.commands.length - 1];
        if (reply !== undefined) previous = this.#note(drawn, reply, previous);
      }
      this.#now = { text: "", after: [this.#now, previous] };
      await sleep(this.#clock, random.nextFloat() * pick(random, [0, 0, 3]));
    }
  }

  /** With `locks`, some transactions and scripts cannot be part of a batch. */
  #draw(locks: boolean): Drawn {
    const random = this.#random;
    const keyOf = (tag: number): string => `${this.prefix}{${this.prefix}${tag}}${random.nextBelow(2)}`;
    const tag = random.nextBelow(TAGS);
    const key = keyOf(tag);
    const kind = pick(random, [
      "incr",
      "incr",
      "get",
      "mget",
      "near",
      "far",
      ...(locks ? ["locking", "script"] : []),
    ]);
    if (kind === "incr") return { commands: [["INCR", key]], accesses: [{ key, writes: true }] };
    if (kind === "get") return { commands: [["GET", key]], accesses: [{ key, writes: false }] };
    const other = keyOf(kind === "near" || kind === "script" ? tag : random.nextBelow(TAGS));
    const writes = kind !== "mget" && kind !== "script" && random.nextBelow(3) > 0;
    const accesses = [
      { key, writes: kind !== "mget" },
      { key: other, writes },
    ];
    if (kind === "mget") return { commands: [["MGET", key, other]], accesses };
    if (kind === "script") return { commands: [["EVAL", SCRIPT, "1", key, other]], accesses };
    // A limit could refuse an APPEND, so its transaction locks the keys.
    const further = kind === "locking" ? [["APPEND", `${key}:log`, "x"]] : [];
    return {
      commands: [["MULTI"], ["INCR", key], [writes ? "INCR" : "GET", other], ...further, ["EXEC"]],
      accesses,
    };
  }

  /** Records a request that follows `previous`. Returns its step, or `previous` if it has failed. */
  #note({ commands, accesses }: Drawn, reply: Reply, previous: Step): Step {
    const values = [reply].flat();
    if (values.some((value) => value instanceof ReplyError)) return previous;
    const step = { text: `${textOf(commands)} -> ${textOf(reply)}`, after: [previous] };
    this.#steps.push(step);
    for (const [at, { key, writes }] of accesses.entries())
      this.#uses.getOrInsert(key, []).push({ step, place: 2 * Number(values[at]) + (writes ? 0 : 1) });
    return step;
  }

  /** Puts each use of a counter after those with the next lower place. Returns a violation if two writes have one place. */
  #orderUses(): string | null {
    for (const uses of this.#uses.values()) {
      let earlier: readonly Step[] = [];
      for (const [place, same] of [...Map.groupBy(uses, (use) => use.place)].sort(
        ([one], [other]) => one - other,
      )) {
        const steps = same.map(({ step }) => step);
        if (place % 2 === 0 && steps.length > 1)
          return `equal sums: ${steps.map(({ text }) => text).join("\n")}`;
        for (const step of steps) step.after.push(...earlier.filter((each) => each !== step));
        earlier = steps;
      }
    }
    return null;
  }
}

/** Describes a cycle among `steps`, or returns null if there is none. */
function cycleIn(steps: readonly Step[]): string | null {
  const finished = new Set<Step>();
  const path: Step[] = [];
  const visit = (step: Step): readonly Step[] | null => {
    if (finished.has(step)) return null;
    if (path.includes(step)) return path.slice(path.indexOf(step));
    path.push(step);
    for (const earlier of step.after) {
      const cycle = visit(earlier);
      if (cycle !== null) return cycle;
    }
    finished.add(path.pop() as Step);
    return null;
  };
  for (const step of steps) {
    const texts = visit(step)?.flatMap(({ text }) => text || []);
    if (texts !== undefined)
      return `each of these follows the next, and the last follows the first:\n${texts.join("\n")}`;
  }
  return null;
}
