/**
 * Clients that push to lists and others that wait for what comes, some of which go away before it does. Each element is pushed once, so each has to
 * reach one client, or still be there. Some clients wait for both lists, which are usually on different shards. An element may be
 * missing only if the process of a client that may have taken it has ended.
 */

import { ANY_SHARD } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { FleetLife } from "../machine.ts";
import { answered, ask, clientsFault, type Work } from "./asking-clients.ts";
import { type Fault, isUp } from "./fault.ts";

const KEYS = ["wait1", "wait2"];
const ELEMENTS_MAX = 3;
const WAIT_MS = { min: 20, max: 3_000 };
const TIMEOUT_MS = { min: 300, max: 4_000 };
/** The timeout of a client that goes away. It is longer than any fault. */
const PATIENCE_MS = 60_000;
const RECKONING_TIMEOUT_MS = 10_000;
/** A node is taken for dead after five seconds without a question, and who looks does so now and then. */
const RETURNS_WITHIN_MS = 8_000;

interface Element {
  readonly key: string;
  /** Somebody was told that it was pushed. */
  isCertain: boolean;
  isDelivered: boolean;
}

export class WaitingBooks {
  /** Those that may have been pushed. */
  readonly #elements = new Map<string, Element>();
  /** The number of unanswered clients of each key. */
  readonly #open = new Map<string, number>();
  /** Clients that went away unanswered, or got a timeout. What had been taken for them returns, unless their node dies while it gives that back. */
  readonly #left: { readonly key: string; readonly life: FleetLife }[] = [];
  readonly #void = new Set<string>();
  #numbers = 0;
  #wrong: string | null = null;

  /** A leader has chosen `key` for removal: what was told of it proves nothing any more. */
  evicted(key: string): void {
    this.#void.add(key);
  }

  draw(random: Random): Work {
    const key = KEYS[random.nextBelow(KEYS.length)] as string;
    const timeoutMs = random.nextBetween(TIMEOUT_MS.min, TIMEOUT_MS.max);
    const dice = random.nextBelow(5);
    if (dice < 2) {
      const count = random.nextBetween(1, ELEMENTS_MAX);
      return (life) => this.#push(life, key, count, timeoutMs);
    }
    const forMs = random.nextBetween(WAIT_MS.min, WAIT_MS.max);
    const name = random.nextBelow(2) === 0 ? "blpop" : "brpop";
    const leaves = dice === 4;
    const keys = random.nextBelow(3) === 0 ? [key, ...KEYS.filter((other) => other !== key)] : [key];
    return (life) => this.#wait(life, name, keys, forMs, leaves, leaves ? PATIENCE_MS : timeoutMs);
  }

  /** Reads everything back through `life`; what is wrong, or null. */
  async reckon(life: FleetLife): Promise<string | null> {
    if ((await this.#differences(life)) === null) return this.#wrong;
    // What was taken for a client that was refused returns when its node has asked for no news for a while.
    await sleep(life.node.clock, RETURNS_WITHIN_MS);
    this.#wrong ??= await this.#differences(life);
    return this.#wrong;
  }

  async #differences(life: FleetLife): Promise<string | null> {
    let difference: string | null = null;
    for (const key of KEYS) {
      const found = await ask(life, { args: ["lrange", key, "0", "-1"] }, "read", RECKONING_TIMEOUT_MS);
      if (Array.isArray(found) && !this.#void.has(key))
        difference ??= this.#differenceOf(key, found as string[]);
    }
    return difference;
  }

  async #push(life: FleetLife, key: string, count: number, timeoutMs: number): Promise<void> {
    const names = Array.from({ length: count }, () => `e${++this.#numbers}`);
    for (const name of names) this.#elements.set(name, { key, isCertain: false, isDelivered: false });
    const reply = await ask(life, { args: ["rpush", key, ...names] }, "write", timeoutMs);
    for (const name of names) {
      const element = this.#elements.get(name);
      if (reply === "refused" && element?.isDelivered === false) this.#elements.delete(name);
      else if (reply !== "unknown" && element !== undefined) element.isCertain = true;
    }
  }

  /** `leaves`: its client goes away, and is never answered. Whatever was taken for it has to come back. */
  async #wait(
    life: FleetLife,
    name: string,
    keys: readonly string[],
    forMs: number,
    leaves: boolean,
    timeoutMs: number,
  ): Promise<void> {
    const { router } = life.node;
    const key = keys[0] as string;
    const call = { args: [name, ...keys, "0"] };
    const isOnOneShard = keys.every((each) => router.shardOf(each) === router.shardOf(key));
    const shard = isOnOneShard ? router.shardOf(key) : ANY_SHARD;
    for (const each of keys) this.#count(each, 1);
    let hasLeft = false;
    const answer = answered((sink) => {
      const waiting = router.wait(shard, call, leaves ? 0 : forMs, timeoutMs, sink);
      if (!leaves) return;
      // It goes away when it has heard of something else.
      void ask(life, { args: ["llen", key] }, "read", WAIT_MS.max).then(() => {
        hasLeft = true;
        waiting.leave();
        sink.reply(null);
      });
    });
    const reply = await answer;
    for (const each of keys) {
      if (hasLeft || reply === "unknown") this.#left.push({ key: each, life });
      this.#count(each, -1);
    }
    if (!Array.isArray(reply)) return;
    const [source, given] = reply as readonly string[];
    const element = this.#elements.get(given ?? "");
    if (element === undefined || element.isDelivered)
      this.#wrong ??= `${given} of ${source} was given to two clients, or never pushed`;
    else element.isDelivered = true;
  }

  #count(key: string, more: 1 | -1): void {
    this.#open.set(key, (this.#open.get(key) ?? 0) + more);
  }

  /** What is wrong with the elements found in `key`; null: nothing. */
  #differenceOf(key: string, found: readonly string[]): string | null {
    const there = new Set(found);
    if (there.size < found.length) return `${key} has an element twice`;
    for (const name of found) {
      const element = this.#elements.get(name);
      if (element === undefined || element.isDelivered)
        return `${key} has ${name}, which was given to a client`;
    }
    let missing = 0;
    for (const [name, element] of this.#elements)
      if (element.key === key && element.isCertain && !element.isDelivered && !there.has(name)) missing++;
    const dead = this.#left.filter((client) => client.key === key && !isUp(client.life));
    const open = (this.#open.get(key) ?? 0) + dead.length;
    return missing <= open
      ? null
      : `${key} lacks ${missing} elements, and only ${open} clients may have them`;
  }
}

export function waitingFaults(books: WaitingBooks): readonly Fault[] {
  return [
    clientsFault(books, {
      kind: "waiting",
      does: "push, and wait for what is pushed",
      clientsMax: 8,
      requestsMax: 40,
      thinkMs: 20,
    }),
  ];
}
