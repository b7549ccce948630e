/**
 * Clients that add members to lists, sets and hashes and take them away, and books of what they were told. Each member is added once, so
 * what is there in the end tells what was lost or done twice, in small collections and in large ones.
 */
import type { Random } from "../../foundation/base/random.ts";
import type { FleetLife } from "../machine.ts";
import { ask, clientsFault, type Work } from "./asking-clients.ts";
import type { Fault } from "./fault.ts";

type Kind = "list" | "set" | "hash";

const KEYS: readonly (readonly [key: string, kind: Kind])[] = [
  ["list1", "list"],
  ["list2", "list"],
  ["set1", "set"],
  ["set2", "set"],
  ["hash1", "hash"],
  ["hash2", "hash"],
];
/** Its members are long enough for a few dozen to fill pages between the ends. */
const COMPRESSED = "list2";
const COMPRESSED_BYTES = 120;
/** Members added at once: with some more a collection is no longer small. */
const ADDED_MAX = 60;
const TIMEOUT_MS = { min: 300, max: 4_000 };
const RECKONING_TIMEOUT_MS = 10_000;

const ADD: Readonly<Record<Kind, readonly string[]>> = {
  list: ["rpush", "lpush"],
  set: ["sadd"],
  hash: ["hset"],
};
const TAKE: Readonly<Record<Kind, readonly string[]>> = {
  list: ["lpop", "rpop"],
  set: ["spop"],
  hash: ["hdel"],
};
const READ: Readonly<Record<Kind, readonly string[]>> = {
  list: ["lrange", "0", "-1"],
  set: ["smembers"],
  hash: ["hkeys"],
};

interface Member {
  readonly key: string;
  /** Somebody was told that it was added. */
  isCertain: boolean;
  isTaken: boolean;
}

export class CollectionBooks {
  /** Those that may have been added. */
  readonly #members = new Map<string, Member>();
  /** By key: removals of which nobody knows what they took, if anything. */
  readonly #unknown = new Map<string, number>();
  readonly #void = new Set<string>();
  #numbers = 0;
  #wrong: string | null = null;

  /** A leader has chosen `key` for removal: what was told of it proves nothing any more. */
  evicted(key: string): void {
    this.#void.add(key);
  }

  draw(random: Random): Work {
    const [key, kind] = KEYS[random.nextBelow(KEYS.length)] as (typeof KEYS)[number];
    const timeoutMs = random.nextBetween(TIMEOUT_MS.min, TIMEOUT_MS.max);
    const adds = random.nextBelow(3) > 0;
    const names = (adds ? ADD : TAKE)[kind];
    const name = names[random.nextBelow(names.length)] as string;
    const count = random.nextBelow(4) === 0 ? random.nextBetween(1, ADDED_MAX) : 1;
    return adds
      ? (life) => this.#add(life, name, key, kind, count, timeoutMs)
      : (life) => this.#take(life, name, key, kind, timeoutMs);
  }

  /** Reads everything back through `life`; what is wrong, or null. */
  async reckon(life: FleetLife): Promise<string | null> {
    for (const [key, kind] of KEYS) {
      const [name = "", ...rest] = READ[kind];
      const reply = await ask(life, { args: [name, key, ...rest] }, "read", RECKONING_TIMEOUT_MS);
      if (Array.isArray(reply) && !this.#void.has(key))
        this.#wrong ??= this.#differenceOf(key, reply as string[]);
    }
    return this.#wrong;
  }

  async #add(
    life: FleetLife,
    name: string,
    key: string,
    kind: Kind,
    count: number,
    timeoutMs: number,
  ): Promise<void> {
    const added = Array.from({ length: count }, () =>
      `m${++this.#numbers}`.padEnd(key === COMPRESSED ? COMPRESSED_BYTES : 0, "."),
    );
    for (const member of added) this.#members.set(member, { key, isCertain: false, isTaken: false });
    const texts = kind === "hash" ? added.flatMap((member) => [member, `of ${member}`]) : added;
    const packing = key === COMPRESSED ? { compressDepth: 1 } : {};
    const reply = await ask(life, { args: [name, key, ...texts], ...packing }, "write", timeoutMs);
    if (reply === "refused") for (const member of added) this.#members.delete(member);
    else if (reply !== "unknown") for (const member of added) this.#known(member).isCertain = true;
  }

  async #take(life: FleetLife, name: string, key: string, kind: Kind, timeoutMs: number): Promise<void> {
    const wanted = kind === "hash" ? this.#someOf(key) : null;
    if (kind === "hash" && wanted === null) return;
    this.#unknown.set(key, (this.#unknown.get(key) ?? 0) + 1);
    const args = wanted === null ? [name, key] : [name, key, wanted];
    const reply = await ask(life, { args }, "write", timeoutMs);
    if (reply === "unknown") return;
    this.#unknown.set(key, (this.#unknown.get(key) ?? 0) - 1);
    const taken = wanted === null ? reply : reply === 1 ? wanted : null;
    if (reply === "refused" || typeof taken !== "string") return;
    const member = this.#members.get(taken);
    if (member === undefined || member.isTaken)
      this.#wrong ??= `${taken} was taken from ${key}, and is not there`;
    else member.isTaken = true;
  }

  /** The oldest member of `key` that should be there. */
  #someOf(key: string): string | null {
    for (const [name, member] of this.#members) {
      if (member.key === key && member.isCertain && !member.isTaken) return name;
    }
    return null;
  }

  #known(name: string): Member {
    return this.#members.get(name) ?? { key: "", isCertain: false, isTaken: false };
  }

  /** What is wrong with the members found in `key`; null: nothing. */
  #differenceOf(key: string, found: readonly string[]): string | null {
    const there = new Set(found);
    if (there.size < found.length) return `${key} has a member twice`;
    for (const name of found) {
      const member = this.#members.get(name);
      if (member === undefined || member.key !== key) return `${key} has ${name}, which nobody added`;
      if (member.isTaken) return `${key} has ${name}, which was taken`;
    }
    let missing = 0;
    for (const [name, member] of this.#members) {
      if (member.key === key && member.isCertain && !member.isTaken && !there.has(name)) missing++;
    }
    const unknown = this.#unknown.get(key) ?? 0;
    return missing <= unknown
      ? null
      : `${key} lacks ${missing} members, and only ${unknown} removals are open`;
  }
}

export function collectionFaults(books: CollectionBooks): readonly Fault[] {
  return [
    clientsFault(books, {
      kind: "collections",
      does: "fill and empty collections",
      clientsMax: 6,
      requestsMax: 60,
      thinkMs: 40,
    }),
  ];
}
