/**
 * Digests of a map by ranges of its hashed keys, in a tree of three levels: two replicas find what differs between them by comparing a few
 * hundred bytes for each difference, however much they hold.
 */
import type { LwwRecord } from "./lww-map.ts";
import { RecordHash } from "./record-hash.ts";

/** Children of the root, and leaves of each of them. */
export const FANOUT = 64;
export const LEAVES = FANOUT * FANOUT;
/** Parts of a leaf that holds much. Their digests are made when somebody asks. */
export const TWIGS = 16;

/** 64 bits, as two numbers of 32. */
export type Digest = readonly [first: number, second: number];

/** One serves all: nothing waits in between. */
const hash = new RecordHash();

/** Names one version of one key. The value need not be looked at: a stamp has one, or it is deleted. */
export function recordDigest(key: string, record: LwwRecord): Digest {
  hash.key(key);
  hash.version(record);
  return [hash.first, hash.second];
}

/** The part of its leaf that `key` belongs to. */
export function twigOf(key: string): number {
  hash.key(key);
  return Math.floor(hash.lane / LEAVES) % TWIGS;
}

/** The branch that `group` belongs to. @see RangeDigests */
export function branchOf(group: string): number {
  hash.key(group);
  return branchOfHash(hash.lane);
}

/** Told of every change of one map. */
export class RangeDigests {
  readonly #groupOf: ((key: string) => string) | null;
  readonly #root = new Uint32Array(2);
  readonly #branches = new Uint32Array(2 * FANOUT);
  readonly #leaves = new Uint32Array(2 * LEAVES);
  readonly #keys: (string[] | undefined)[] = new Array<string[] | undefined>(LEAVES).fill(undefined);

  /** `groupOf`: keys of one group share a branch; null: each is a group of its own. */
  constructor(groupOf: ((key: string) => string) | null = null) {
    this.#groupOf = groupOf;
  }

  /** The digest of everything. */
  get root(): Digest {
    return [this.#root[0] ?? 0, this.#root[1] ?? 0];
  }

  /** The digests of all branches, two numbers each. */
  get branches(): Uint32Array {
    return this.#branches;
  }

  /** The digests of the leaves of `branch`, two numbers each. */
  leavesOf(branch: number): Uint32Array {
    return this.#leaves.subarray(2 * FANOUT * branch, 2 * FANOUT * (branch + 1));
  }

  keysOf(leaf: number): readonly string[] {
    return this.#keys[leaf] ?? [];
  }

  /** The digests of the parts of `leaf`, two numbers each. */
  twigsOf(leaf: number, recordOf: (key: string) => LwwRecord | undefined): Uint32Array {
    const twigs = new Uint32Array(2 * TWIGS);
    for (const key of this.keysOf(leaf)) {
      const record = recordOf(key);
      const twig = twigOf(key);
      if (record === undefined) continue;
      hash.version(record);
      toggle(twigs, twig);
    }
    return twigs;
  }

  *keysOfBranch(branch: number): Generator<string, void, undefined> {
    for (let leaf = FANOUT * branch; leaf < FANOUT * (branch + 1); leaf++) yield* this.#keys[leaf] ?? [];
  }

  changed(key: string, before: LwwRecord | undefined, now: LwwRecord | undefined): void {
    const branch = this.#groupOf === null ? -1 : branchOf(this.#groupOf(key));
    hash.key(key);
    const leaf = FANOUT * (branch < 0 ? branchOfHash(hash.lane) : branch) + (hash.lane % FANOUT);
    if (before !== undefined) this.#toggle(leaf, before);
    if (now !== undefined) this.#toggle(leaf, now);
    if (before === undefined) this.#add(leaf, key);
    else if (now === undefined) this.#remove(leaf, key);
  }

  /** The digest of a set is the exclusive or of those of its members: adding and removing are the same. */
  #toggle(leaf: number, record: LwwRecord): void {
    hash.version(record);
    toggle(this.#leaves, leaf);
    toggle(this.#branches, Math.floor(leaf / FANOUT));
    toggle(this.#root, 0);
  }

  #add(leaf: number, key: string): void {
    const keys = this.#keys[leaf];
    if (keys === undefined) this.#keys[leaf] = [key];
    else keys.push(key);
  }

  #remove(leaf: number, key: string): void {
    const keys = this.#keys[leaf] ?? [];
    const last = keys.pop();
    if (last !== undefined && last !== key) keys[keys.indexOf(key)] = last;
  }
}

function branchOfHash(lane: number): number {
  return Math.floor(lane / FANOUT) % FANOUT;
}

/** What was hashed last. */
function toggle(digests: Uint32Array, at: number): void {
  digests[2 * at] = (digests[2 * at] ?? 0) ^ hash.first;
  digests[2 * at + 1] = (digests[2 * at + 1] ?? 0) ^ hash.second;
}
