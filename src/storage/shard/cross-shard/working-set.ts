/**
 * The keys that one attempt of cross-shard execution has copied into its scratch state. A large collection or string on another node stays there: the scratch
 * state has an empty placeholder with its type and expiry, and calls on it are tried at its replica.
 */

import { databaseOf } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { COMMAND_MEMORY_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { PagedString } from "../../store/collections/paged-string.ts";
import type { Entry } from "../../store/keyspace.ts";
import { bytesOf, type Collection, collectionKindOf, kindOf } from "../../store/value-table.ts";
import { UNTOLD } from "../change.ts";
import type { SeededCall } from "../queries/key-copies.ts";
import { ErrorReply, type Reply, replyBytes } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { Condition } from "../transactions/transaction.ts";
import { type KeyCopy, unpackCopy } from "./key-copy.ts";
import { alignFields, loadCopy } from "./scratch.ts";
import { type KeySource, Restart, type ShardRequest, type Task } from "./task.ts";
import { runTriedCall } from "./tried-call.ts";

/** A collection of this size costs about as much to copy as one further query. */
const SMALL_BYTES_MAX = 16 * 1024;
/** The cost of replaying one earlier write in a query, in copied bytes, excluding its arguments. */
const REPEATED_CALL_BYTES = 1024;
const KEYS_PER_QUERY = 2_000;

export interface CopiedKey {
  readonly shard: ShardId;
  readonly version: number;
  readonly expiresAtMs: number;
  /** The key's TYPE when it was copied, or null if it was absent. */
  readonly kind: string | null;
  /** Whether the key ended with a lease when it was copied. */
  readonly isLeased: boolean;
  /** Whether the result depends on this key, so that the transaction must check that it has not changed. */
  isUsed: boolean;
  /** The absence mark that the key must still have at the commit, if it is watched. */
  mark?: number;
  /** Set while the scratch state has a placeholder. `spentBytes` is the cost of the key's queries so far, in copied bytes. */
  remote: { readonly bytes: number; readonly writes: SeededCall[]; spentBytes: number } | null;
}

export class WorkingSet {
  readonly keys = new Map<string, CopiedKey>();
  readonly #scratch: ShardState;
  readonly #source: KeySource;
  readonly #random: Random;
  /** The databases that this attempt has flushed, by shard; null stands for all. */
  readonly #flushed = new Map<ShardId, Set<number | null>>();
  /** Shards whose local replica has been waited for. */
  readonly #awaited = new Set<ShardId>();
  readonly #written = new Map<ShardId, Set<string>>();
  /** Keys that listings have returned, and that have not been fetched. A script that uses one of them probably uses the others. */
  readonly #listed = new Map<ShardId, Set<string>>();
  readonly #receivedBytesMax: number;
  /** The total size of the replies from other nodes. */
  receivedBytes = 0;
  /** The size of all copied values on their shards. */
  storedBytes = 0;

  constructor(scratch: ShardState, source: KeySource, random: Random, receivedBytesMax: number) {
    this.#receivedBytesMax = receivedBytesMax;
    this.#scratch = scratch;
    this.#source = source;
    this.#random = random;
  }

  /** Copies `keys` and marks them as used. */
  *use(keys: readonly string[]): Task<void> {
    yield* this.prefetch(keys);
    for (let left = this.#copyLocal(keys); left.length > 0; left = this.#copyLocal(left))
      yield* this.#fetch(left);
    for (const key of keys) (this.keys.get(key) as CopiedKey).isUsed = true;
  }

  /** Copies keys that will probably be used, with at most one round of queries. */
  *prefetch(keys: readonly string[]): Task<void> {
    if (this.#copyLocal(keys).length === 0) return;
    // The pause lets a script name further keys, which are then fetched in the same round.
    yield [];
    const missing = this.#copyLocal(keys);
    if (missing.length > 0 && this.receivedBytes < COMMAND_MEMORY_BYTES_MAX / 2) yield* this.#fetch(missing);
  }

  /** Returns whether the used keys of `conditions` still have their absence marks. If so, the commit requires these marks too. */
  *requireMarks(conditions: readonly Condition[]): Task<boolean> {
    const marks = new Map(conditions.flatMap(({ key, mark }) => (mark === undefined ? [] : [[key, mark]])));
    if (marks.size === 0) return true;
    const byShard = new Map<ShardId, Set<string>>();
    for (const key of marks.keys()) setOf(byShard, this.#source.shardMap.shardOf(key)).add(key);
    const asked = Array.from(
      byShard,
      ([shard, keys]) =>
        ({ shard, query: { type: "absence-marks", keys: [...keys] }, isFinal: true }) as const,
    );
    const found = (yield asked).flatMap((answer) => this.#received(answer));
    if (asked.flatMap(({ query }) => query.keys).some((key, at) => found[at] !== marks.get(key)))
      return false;
    for (const [key, mark] of marks) (this.keys.get(key) as CopiedKey).mark = mark;
    return true;
  }

  isRemote(key: string): boolean {
    return this.keys.get(key)?.remote != null;
  }

  /** Records that the scratch state has overwritten or removed `key`. */
  replaced(key: string): void {
    const copied = this.keys.get(key);
    if (copied === undefined) return;
    copied.remote = null;
    setOf(this.#written, copied.shard).add(key);
  }

  writtenOn(shard: ShardId): string[] {
    return [...setOf(this.#written, shard)];
  }

  noteListed(shard: ShardId, keys: readonly string[]): void {
    const listed = setOf(this.#listed, shard);
    for (const key of keys) if (!this.keys.has(key)) listed.add(key);
  }

  /** Whether other listed keys would be fetched together with `key`. */
  isListed(key: string): boolean {
    return this.#listed.get(this.#source.shardMap.shardOf(key))?.has(key) === true;
  }

  /** Whether further queries about the remote `key` would cost more than to copy it. */
  isWorthCopying(key: string): boolean {
    const remote = this.keys.get(key)?.remote;
    return remote != null && remote.bytes <= Math.min(this.#receivedBytesMax, remote.spentBytes);
  }

  /** Tries `call` on the remote `key`, after the earlier writes of this attempt. undefined: the query or its reply is too large. */
  *tryCall(key: string, call: SeededCall, writes: boolean): Task<Reply | undefined> {
    const copied = this.keys.get(key) as CopiedKey;
    const remote = copied.remote as NonNullable<CopiedKey["remote"]>;
    remote.spentBytes += SMALL_BYTES_MAX;
    for (const earlier of remote.writes)
      remote.spentBytes += REPEATED_CALL_BYTES + replyBytes(earlier.call.args);
    const query = { type: "try-calls", key, calls: [...remote.writes, call] } as const;
    const [answer] = yield [{ shard: copied.shard, query }];
    if (answer === null) return undefined;
    const [version, reply, steps, exists] = this.#received(answer) as readonly [
      number,
      Reply,
      number,
      number,
    ];
    if (version !== copied.version) throw new Restart("changed");
    const refused = this.#scratch.entryMeter.charge(steps, true);
    if (refused !== null) return refused;
    if (writes && !(reply instanceof ErrorReply)) remote.writes.push(call);
    if (exists === 0) this.#scratch.remove(key, this.#scratch.keyspace.get(key) as Entry);
    return reply;
  }

  /** Replaces the placeholder of `key`, if it has one, by the whole value. */
  *copyWhole(key: string): Task<void> {
    const copied = this.keys.get(key) as CopiedKey;
    const { shard, remote } = copied;
    if (remote === null) return;
    if (remote.bytes > this.#receivedBytesMax) throw tooLargeToCopy(remote.bytes, this.#receivedBytesMax);
    const copy = yield* remote.bytes > VALUE_BYTES_MAX
      ? this.#copyInPieces(shard, key)
      : this.#copyAtOnce(shard, key);
    const { version, value, omittedBytes } = copy;
    if (version !== copied.version || value === null || omittedBytes > 0) throw new Restart("changed");
    const scratch = this.#scratch;
    alignFields(scratch, copy);
    scratch.replace(key, scratch.keyspace.get(key) as Entry, value, UNTOLD, true);
    for (const { call, seed } of remote.writes) {
      scratch.fixSeed(seed);
      runTriedCall(scratch, key, call);
    }
    scratch.fixSeed(null);
  }

  /** Removes all keys of `database` on `shard`, copied or not; null: of all databases. */
  flush(shard: ShardId, database: number | null): void {
    this.#flushed.set(shard, (this.#flushed.get(shard) ?? new Set()).add(database));
    for (const [key, copied] of this.keys) {
      const entry = this.#scratch.keyspace.get(key);
      if (entry !== undefined && copied.shard === shard && (database ?? databaseOf(key)) === databaseOf(key))
        this.#scratch.remove(key, entry);
    }
  }

  isFlushed(shard: ShardId, database: number): boolean {
    const flushed = this.#flushed.get(shard);
    return flushed !== undefined && (flushed.has(null) || flushed.has(database));
  }

  *#copyAtOnce(shard: ShardId, key: string): Task<KeyCopy> {
    const [answer] = yield [{ shard, query: { type: "copy-keys", keys: [key], bytesMax: VALUE_BYTES_MAX } }];
    return unpackCopy(this.#received(answer)[0] as readonly Reply[]);
  }

  *#copyInPieces(shard: ShardId, key: string): Task<KeyCopy> {
    const transfer = this.#random.nextU32();
    let copy: KeyCopy | null = null;
    for (let piece = 0; ; piece++) {
      // The query goes to the leader, because one replica must return all pieces.
      const [answer] = yield [{ shard, query: { type: "copy-piece", key, transfer, piece }, isFinal: true }];
      if (answer === null) throw new Restart("changed");
      const next = unpackCopy(this.#received(answer));
      if (next.value === null) return copy ?? next;
      const part = typeof next.value === "string" ? PagedString.from(next.value) : next.value;
      if (copy === null) copy = { ...next, value: part };
      else collectionKindOf(part).join(copy.value as Collection, part);
    }
  }

  /** Copies the keys that local replicas have, and returns the keys that are still missing. */
  #copyLocal(keys: readonly string[]): string[] {
    const missing = new Set<string>();
    for (const key of keys) {
      if (this.keys.has(key)) continue;
      const shard = this.#source.shardMap.shardOf(key);
      const copy = this.#source.copyHere(shard, key);
      if (copy === undefined) missing.add(key);
      else this.#add(shard, key, copy);
    }
    return [...missing];
  }

  *#fetch(keys: readonly string[]): Task<void> {
    const byShard = new Map<ShardId, string[]>();
    for (const key of keys) {
      const shard = this.#source.shardMap.shardOf(key);
      const own = byShard.get(shard) ?? [];
      if (own.length < KEYS_PER_QUERY) own.push(key);
      byShard.set(shard, own);
    }
    const asked = [...byShard].map(([shard, own]) => {
      // A local replica that is behind answers once it has caught up, and then needs to encode nothing.
      const waits = this.#source.hasReplica(shard) && !this.#awaited.has(shard);
      this.#awaited.add(shard);
      return {
        shard,
        query: {
          type: "copy-small-keys",
          keys: waits ? [] : this.#withListed(shard, own),
          bytesMax: SMALL_BYTES_MAX,
        } as const,
      };
    }) satisfies ShardRequest[];
    const answers = yield asked;
    for (const [at, { shard, query }] of asked.entries())
      for (const [place, packed] of this.#received(answers[at]).entries())
        this.#add(shard, query.keys[place] as string, unpackCopy(packed as readonly Reply[]));
  }

  #withListed(shard: ShardId, keys: readonly string[]): readonly string[] {
    const listed = this.#listed.get(shard);
    if (listed?.has(keys[0] as string) !== true || this.receivedBytes >= COMMAND_MEMORY_BYTES_MAX / 2)
      return keys;
    const all = new Set(keys);
    for (const key of listed) if (all.add(key).size >= KEYS_PER_QUERY) break;
    return [...all];
  }

  #add(shard: ShardId, key: string, copy: KeyCopy): void {
    // A paused script fetches keys while an earlier query for them is still to be sent.
    if (this.keys.has(key)) return;
    const { version, expiresAtMs, value, omittedBytes } = copy;
    this.#listed.get(shard)?.delete(key);
    this.storedBytes += omittedBytes + (value === null ? 0 : bytesOf(value));
    const isGone = this.isFlushed(shard, databaseOf(key));
    if (!isGone) loadCopy(this.#scratch, key, copy);
    this.keys.set(key, {
      shard,
      version,
      expiresAtMs,
      kind: value === null ? null : kindOf(value).name,
      isLeased: copy.isLeased === true && !isGone,
      isUsed: false,
      remote: omittedBytes === 0 || isGone ? null : { bytes: omittedBytes, writes: [], spentBytes: 0 },
    });
  }

  #received(answer: Reply | undefined): readonly Reply[] {
    if (!Array.isArray(answer)) throw new CremaError("CREMA_PROTOCOL", "a shard sent no copies of its keys");
    this.receivedBytes += replyBytes(answer);
    if (this.receivedBytes <= this.#receivedBytesMax) return answer;
    throw new CremaError(
      "CREMA_VALUE_TOO_LARGE",
      `a cross-shard command or script may read at most ${Math.floor(this.#receivedBytesMax)} bytes from other nodes; nothing was changed`,
    );
  }
}

function setOf(sets: Map<ShardId, Set<string>>, shard: ShardId): Set<string> {
  const keys = sets.get(shard) ?? new Set();
  sets.set(shard, keys);
  return keys;
}

function tooLargeToCopy(bytes: number, bytesMax: number): CremaError {
  return new CremaError(
    "CREMA_VALUE_TOO_LARGE",
    `a value of ${bytes} bytes would have to be copied between shards, and at most ${Math.floor(bytesMax)} can be; ` +
      "keep these keys on one shard with a {hash tag} or a placement rule. Nothing was changed",
  );
}
