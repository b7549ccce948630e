/**
 * Clients that add entries to a stream, and consumers of one group that read and acknowledge them. Each entry has to reach one consumer, and nothing
 * may be lost: what was given to nobody is still to come or pending, and what was not acknowledged is pending.
 */
import type { Random } from "../../foundation/base/random.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { FleetLife } from "../machine.ts";
import { type Answer, answered, ask, clientsFault, type Work } from "./asking-clients.ts";
import type { Fault } from "./fault.ts";

const KEY = "stream1";
const GROUP = "readers";
const CONSUMERS = ["ann", "ben", "cay"];
const COUNT_MAX = 4;
const WAIT_MS = { min: 20, max: 2_000 };
const TIMEOUT_MS = { min: 300, max: 4_000 };
const RECKONING_TIMEOUT_MS = 10_000;
const ALL = "1000000";

/** Of an entry that somebody was given. */
interface Delivery {
  readonly consumer: string;
  /** "asked": nobody knows whether it was done. */
  acknowledged: "no" | "asked" | "yes";
}

export class StreamBooks {
  /** By what an entry says; whether somebody was told that it was added. */
  readonly #added = new Map<string, boolean>();
  /** By id. */
  readonly #given = new Map<string, Delivery>();
  readonly #nowMs: () => number;
  #numbers = 0;
  #isVoid = false;
  #wrong: string | null = null;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** A leader has chosen `key` for removal: what was told of it proves nothing any more. */
  evicted(key: string): void {
    if (key === KEY) this.#isVoid = true;
  }

  draw(random: Random): Work {
    const timeoutMs = random.nextBetween(TIMEOUT_MS.min, TIMEOUT_MS.max);
    const consumer = CONSUMERS[random.nextBelow(CONSUMERS.length)] as string;
    const count = random.nextBetween(1, COUNT_MAX);
    const waitMs = random.nextBelow(2) === 0 ? null : random.nextBetween(WAIT_MS.min, WAIT_MS.max);
    const dice = random.nextBelow(8);
    if (dice < 3) return (life) => this.#add(life, timeoutMs);
    if (dice < 5) return (life) => this.#acknowledge(life, consumer, count, timeoutMs);
    return (life) => this.#read(life, consumer, count, waitMs, timeoutMs);
  }

  /** Reads everything back through `life`; what is wrong, or null. */
  async reckon(life: FleetLife): Promise<string | null> {
    const read = (...args: string[]): Promise<Answer> =>
      ask(life, { args, atMs: this.#atMs }, "read", RECKONING_TIMEOUT_MS, args[0] === "xinfo" ? 2 : 1);
    const entries = await read("xrange", KEY, "-", "+");
    const pending = await read("xpending", KEY, GROUP, "-", "+", ALL);
    const groups = await read("xinfo", "groups", KEY);
    if (this.#isVoid || !Array.isArray(entries) || !Array.isArray(pending) || !Array.isArray(groups))
      return this.#wrong;
    const [group] = groups as readonly (readonly string[])[];
    const last = group?.[group.indexOf("last-delivered-id") + 1] ?? "0-0";
    return this.#wrong ?? this.#differenceOf(entries, pending, last);
  }

  get #atMs(): number {
    return Math.floor(this.#nowMs()) + 1;
  }

  async #add(life: FleetLife, timeoutMs: number): Promise<void> {
    const text = `t${++this.#numbers}`;
    this.#added.set(text, false);
    const args = ["xadd", KEY, "*", "text", text];
    const reply = await ask(life, { args, atMs: this.#atMs }, "write", timeoutMs);
    if (reply === "refused") this.#added.delete(text);
    else if (reply !== "unknown") this.#added.set(text, true);
  }

  /** `waitMs`: how long it waits for entries; null: not at all. */
  async #read(
    life: FleetLife,
    consumer: string,
    count: number,
    waitMs: number | null,
    timeoutMs: number,
  ): Promise<void> {
    const create = ["xgroup", "create", KEY, GROUP, "0", "mkstream"];
    // Refused when there is one.
    await ask(life, { args: create, atMs: this.#atMs }, "write", timeoutMs, 2);
    const start = ["xreadgroup", "group", GROUP, consumer, "count", String(count)];
    const block = waitMs === null ? [] : ["block", String(waitMs)];
    const call = { args: [...start, ...block, "streams", KEY, ">"], atMs: this.#atMs };
    const { router } = life.node;
    const reply =
      waitMs === null
        ? await ask(life, call, "write", timeoutMs, call.args.indexOf(KEY))
        : await answered((sink) => router.wait(router.shardOf(KEY), call, waitMs, timeoutMs, sink));
    if (!Array.isArray(reply)) return;
    for (const [id] of (reply as readonly Reply[])[1] as readonly (readonly [string])[]) {
      const before = this.#given.get(id);
      if (before !== undefined) this.#wrong ??= `${id} was given to ${before.consumer} and to ${consumer}`;
      this.#given.set(id, { consumer, acknowledged: "no" });
    }
  }

  /** The oldest entries that `consumer` has. */
  async #acknowledge(life: FleetLife, consumer: string, count: number, timeoutMs: number): Promise<void> {
    const own = [...this.#given].filter(
      ([, given]) => given.consumer === consumer && given.acknowledged === "no",
    );
    const chosen = own.slice(0, count);
    if (chosen.length === 0) return;
    for (const [, delivery] of chosen) delivery.acknowledged = "asked";
    const args = ["xack", KEY, GROUP, ...chosen.map(([id]) => id)];
    const reply = await ask(life, { args, atMs: this.#atMs }, "write", timeoutMs);
    if (reply === "unknown") return;
    if (reply !== "refused" && reply !== chosen.length && !this.#isVoid)
      this.#wrong ??= `${reply} of ${chosen.length} entries of ${consumer} were pending: ${args.join(" ")}`;
    for (const [, delivery] of chosen) delivery.acknowledged = reply === "refused" ? "no" : "yes";
  }

  /** `last`: the id up to which the group has read. null: nothing is wrong. */
  #differenceOf(entries: readonly Reply[], pending: readonly Reply[], last: string): string | null {
    const texts = new Map(
      (entries as readonly [string, [string, string]][]).map(([id, [, text]]) => [id, text]),
    );
    if (new Set(texts.values()).size < texts.size) return "an entry was added twice";
    for (const [text, isCertain] of this.#added)
      if (isCertain && ![...texts.values()].includes(text)) return `the entry ${text} is lost`;
    const owners = new Map((pending as readonly [string, string][]).map(([id, consumer]) => [id, consumer]));
    for (const [id, text] of texts) {
      if (!this.#added.has(text)) return `nobody has added ${text}`;
      const owner = owners.get(id);
      const given = this.#given.get(id);
      if (given === undefined) {
        if (owner === undefined && !isBehind(id, last))
          return `${id} was given to nobody, and is not to come`;
      } else if (owner === undefined ? given.acknowledged === "no" : given.acknowledged === "yes") {
        return `${id} is ${owner === undefined ? "not " : ""}pending, and was ${given.acknowledged === "yes" ? "" : "not "}acknowledged`;
      } else if (owner !== undefined && owner !== given.consumer) {
        return `${id} was given to ${given.consumer}, and ${owner} has it`;
      }
    }
    return null;
  }
}

/** Whether the entry `id` comes after `last`. */
function isBehind(id: string, last: string): boolean {
  const [ms = 0, sequence = 0] = id.split("-").map(Number);
  const [lastMs = 0, lastSequence = 0] = last.split("-").map(Number);
  return ms > lastMs || (ms === lastMs && sequence > lastSequence);
}

export function streamFaults(books: StreamBooks): readonly Fault[] {
  return [
    clientsFault(books, {
      kind: "streams",
      does: "add entries to a stream, and read them as a group",
      clientsMax: 8,
      requestsMax: 40,
      thinkMs: 20,
    }),
  ];
}
