/** What a command that executes in the shard runs with: its arguments, and the keys that it may read and change. */

import { assert } from "../../../foundation/base/assert.ts";
import { COMMAND_COPIED_BYTES_MAX, COPIED_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { Random } from "../../../foundation/base/random.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { visibleAt } from "../../store/collections/hash-view.ts";
import { PACKED_BYTES_MAX, pack } from "../../store/collections/packed-texts.ts";
import type { Entry } from "../../store/keyspace.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import type { CollectionKind } from "../../store/value-kind.ts";
import {
  bytesOf,
  type Collection,
  isString,
  kindOf,
  type StoredValue,
  type StringValue,
} from "../../store/value-table.ts";
import type { KeyNote } from "../change.ts";
import { refusalOfFieldExpiry, removeNamedFields } from "../field-expiry.ts";
import { isExpired } from "../key-lookup.ts";
import type { Charges } from "../metering/call-charges.ts";
import { TOO_MUCH_MEMORY } from "../metering/entry-meter.ts";
import { ErrorReply, FAULTS, PackedReply, type Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { refusalOfValue, store } from "../store-value.ts";
import { chargesEdits, editString, rewrittenBytes, type StringEdit, wholeString } from "../string-values.ts";
import { argumentCountOf, EncodedCall } from "./encoded-call.ts";

/** A command and its arguments, as the log carries them. */
export interface CommandInvocation {
  /** Name first. */
  readonly args: readonly string[];
  /** When it was made, in whole milliseconds since 1970. Left out unless the call is timed. */
  readonly atMs?: number;
  /**
   * The longest list element to pack. It occurs only in entries of cluster version 2. It changes
   * the accounted size of the list, so every replica must still apply it.
   */
  readonly packedBytesMax?: number;
  /** Of a call on lists: as `TextList.depth`, for those that it makes. Left out: 0. */
  readonly compressDepth?: number;
  /** Of a call by patterns: a script has made it. It is asked on the shard of the script, so this never travels. */
  readonly isScripted?: true;
  /** Whether the reply may be a `PackedReply`. Only a read of the local replica sets this, and it is never encoded. */
  readonly acceptsPacked?: true;
}

/** Where a call that pauses finds what it reads, as it was when the call began, and what becomes of its changes. */
export interface ExecutionStage {
  valueOf(key: string): StoredValue | undefined;
  nextSeed(): number;
  change(change: PlannedChange): void;
}

/** A value for a key. `isNew`: instead of whatever it has, and its expiry ends; else it is what has become of the collection that it has. */
export interface PlannedChange {
  readonly key: string;
  /** null: the key is removed. */
  readonly value: StoredValue | null;
  readonly isNew: boolean;
  /** What Redis calls it, where the call has no event of its own. */
  readonly event?: string | undefined;
}

export type ShardClock = Readonly<Pick<ShardState, "machineTimeMs" | "epochMs">>;

/** A copy of this length takes about as much memory as the name of its key. */
const UNCOUNTED_BYTES_MAX = 64;

export class ShardContext {
  readonly #shard: ShardState;
  readonly #call: CommandInvocation;
  readonly #writes: boolean;
  readonly #charges: Charges | null;
  #random: Random | null = null;
  #copies: Map<string, string> | null = null;
  #copiedBytes = 0;
  #stage: ExecutionStage | null = null;

  /** `writes`: it is part of an entry that is being applied. Otherwise it changes nothing. `charges`: null if the call is only inspected, or undoes another. */
  constructor(shard: ShardState, call: CommandInvocation, writes: boolean, charges: Charges | null = null) {
    this.#charges = charges;
    this.#shard = shard;
    this.#call = call;

    this.#writes = writes;
  }

  /** The number of arguments, including the name. */
  get count(): number {
    return argumentCountOf(this.#call);
  }

  /** The name and all arguments. {@link count} and {@link arg} may avoid decoding them. */
  get args(): readonly string[] {
    return this.#call.args;
  }

  /** Milliseconds since 1970, for calls that are timed. */
  get nowMs(): number {
    return this.#call.atMs ?? 0;
  }

  /** As {@link CommandInvocation.isScripted}. */
  get isScripted(): boolean {
    return this.#call.isScripted === true;
  }

  /** {@link CommandInvocation.packedBytesMax}, or the default. */
  get packedBytesMax(): number {
    return Math.min(this.#call.packedBytesMax ?? PACKED_BYTES_MAX, PACKED_BYTES_MAX);
  }

  /** The context of another command at the same moment. */
  withArguments(args: readonly string[]): ShardContext {
    return new ShardContext(this.#shard, { args, atMs: this.nowMs }, this.#writes, this.#charges);
  }

  /** From now on it may pause: what it reads and changes goes through `stage`. */
  enter(stage: ExecutionStage): void {
    this.#stage = stage;
  }

  /** Charges work that is about to be done, and memory that it keeps. If this returns a fault, the command must return it and change nothing. */
  spend(steps: number, bytes = 0): ErrorReply | null {
    return this.#charges === null ? null : this.#charges.spend(steps, bytes);
  }

  /** Why the shard cannot grow by `bytes` in this entry; null if it can. */
  refusalOfGrowth(bytes: number): ErrorReply | null {
    return this.#shard.entryMeter.refusalOfGrowth(bytes, 0);
  }

  /** @see CacheOptions.onProgress */
  reportProgress(): void {
    this.#shard.options.onProgress();
  }

  /** The argument at `index`, which the arity promises to exist. */
  arg(index: number): string {
    const call = this.#call;
    if (index > 1 || !(call instanceof EncodedCall)) return call.args[index] as string;
    return index === 0 ? call.name : call.key;
  }

  /** Returns the arguments behind the key as packed texts, or null if one is longer than `bytesMax`, which is at most `PACKED_BYTES_MAX`. */
  packedArguments(bytesMax: number): string | null {
    const encoded = this.#call instanceof EncodedCall ? this.#call.packed(bytesMax) : null;
    if (encoded !== null) return encoded;
    const packed = pack(this.args.slice(2), bytesMax);
    return typeof packed === "string" ? packed : null;
  }

  /** Returns the `count` packed texts of `page` as a reply. They are taken apart only if the caller cannot copy them to its output. */
  listOf(page: string, count: number): Reply {
    const reply = new PackedReply(page, count);
    return this.#call.acceptsPacked === true ? reply : reply.unpack();
  }

  /** The collection of `key`, undefined when absent, or the fault `wrong-type`. Not to be changed. */
  find<Value extends Collection>(key: string, kind: CollectionKind<Value>): Value | undefined | ErrorReply {
    const value = this.valueOf(key);
    if (value === undefined) return undefined;
    return kind.is(value) ? value : FAULTS["wrong-type"];
  }

  /** As {@link ShardContext.find}, for a command that reads parts of a string. */
  findString(key: string): StringValue | undefined | ErrorReply {
    const value = this.valueOf(key);
    if (value === undefined) return undefined;
    if (!isString(value)) return FAULTS["wrong-type"];
    const isCopy =
      typeof value === "string" && value.length > UNCOUNTED_BYTES_MAX && value.length <= COPIED_BYTES_MAX;
    return isCopy ? this.#countCopy(key, value) : value;
  }

  /** As {@link ShardContext.findString}, for a command that needs all bytes at once. */
  findWholeString(key: string): string | undefined | ErrorReply {
    const value = this.findString(key);
    return isString(value) ? wholeString(value, this) : value;
  }

  /** Bounds the memory of a command that holds many values, such as SORT or BITOP. A key that is read again gets the same copy. */
  #countCopy(key: string, copy: string): string | ErrorReply {
    this.#copies ??= new Map();
    const known = this.#copies.get(key);
    if (known === copy) return known;
    this.#copies.set(key, copy);
    this.#copiedBytes += copy.length;
    const isLimited = !this.#writes || this.#shard.entry.allows(STORED_SINCE.meteredEntries);
    return isLimited && this.#copiedBytes > COMMAND_COPIED_BYTES_MAX ? TOO_MUCH_MEMORY : copy;
  }

  /** Likewise, of whatever kind it is. */
  valueOf(key: string): StoredValue | undefined {
    if (this.#stage !== null) return this.#stage.valueOf(key);
    const value = this.#entry(key)?.value;
    const { keyspace, machineTimeMs } = this.#shard;
    return keyspace.fieldExpiries.nextMs > machineTimeMs ? value : visibleAt(value, machineTimeMs);
  }

  /** A command that pauses must declare `optionsSince` too. @see CurrentEntry.allowsOption */
  allows(needed: number): boolean {
    return this.#shard.entry.allowsOption(needed);
  }

  /** As {@link allows} for a rule that changes the result of a command which older replicas run too. A replayed step has no exemption. */
  followsRule(needed: number): boolean {
    const { entry } = this.#shard;
    return !entry.isApplying || entry.allows(needed);
  }

  /** The time by which fields of hashes expire. Not for a command that pauses. */
  get clock(): ShardClock {
    return this.#shard;
  }

  /** Why no field can get an expiry now; null if it can. */
  refusalOfFieldExpiry(): ErrorReply | null {
    return refusalOfFieldExpiry(this.#shard);
  }

  /** The length of the string of `key`, without reading it; 0 if there is none. */
  stringLength(key: string): number {
    if (this.#stage !== null) {
      const value = this.#stage.valueOf(key);
      return isString(value) ? value.length : 0;
    }
    const entry = this.#entry(key);
    return entry?.isString === true ? entry.valueBytes : 0;
  }

  /** The collection of `key` to be changed, undefined when absent, or the fault `wrong-type`. */
  open<Value extends Collection>(
    key: string,
    kind: CollectionKind<Value>,
  ): OpenCollection<Value> | undefined | ErrorReply {
    if (this.#stage !== null) {
      const found = this.find(key, kind);
      return found === undefined || found instanceof ErrorReply
        ? found
        : this.#staged(key, kind.freeze(found), false);
    }
    const entry = this.#entry(key);
    if (entry === undefined) return undefined;
    if (!kind.is(entry.value)) return FAULTS["wrong-type"];
    if (this.#shard.keyspace.fieldExpiries.nextMs <= this.#shard.machineTimeMs)
      removeNamedFields(this.#shard, key, entry, this.args);
    this.#shard.willChange(key, entry);
    return new LiveCollection(this.#shard, kind, key, entry.value, entry, this.arg(0));
  }

  /** Likewise, but an empty one for an absent key. It becomes part of the shard when it is saved. */
  openOrCreate<Value extends Collection>(
    key: string,
    kind: CollectionKind<Value>,
  ): OpenCollection<Value> | ErrorReply {
    const found = this.open(key, kind);
    if (found !== undefined) return found;
    if (this.#shard.full) return FAULTS["shard-full"];
    const created = this.create(kind);
    if (this.#stage !== null) return this.#staged(key, created, true);
    return new LiveCollection(this.#shard, kind, key, created, undefined, this.arg(0));
  }

  #staged<Value extends Collection>(key: string, value: Value, isNew: boolean): OpenCollection<Value> {
    return { value, save: (event) => this.#stage?.change({ key, value, isNew, event }) };
  }

  /** An empty collection, for {@link ShardContext.store}. */
  create<Value extends Collection>(kind: CollectionKind<Value>): Value {
    return kind.create(this.#nextSeed(), this.#call.compressDepth ?? 0);
  }

  /** Gives `key` this value instead of whatever it has, and no expiry; an empty one removes the key. Returns why it did not. */
  store<Value extends Collection>(
    key: string,
    kind: CollectionKind<Value>,
    value: Value,
  ): ErrorReply | undefined {
    if (this.#stage !== null) {
      this.#stage.change({ key, value, isNew: true });
      return undefined;
    }
    const entry = this.#entry(key);
    if (kind.sizeOf(value) === 0) {
      if (entry !== undefined) this.#shard.remove(key, entry);
      return undefined;
    }
    const refused = refusalOfValue(this.#shard, key, entry, kind.bytesOf(value));
    if (refused !== null) return refused;
    this.#shard.setExpiry(key, store(this.#shard, key, entry, value, this.arg(0)), NEVER_MS);
    return undefined;
  }

  /** Gives a present key what has become of its collection: an empty one removes it. `event` as in {@link OpenCollection.save}. */
  replace<Value extends Collection>(
    key: string,
    kind: CollectionKind<Value>,
    value: Value,
    event = this.arg(0),
  ): void {
    if (this.#stage !== null) {
      this.#stage.change({ key, value, isNew: false, event });
      return;
    }
    const entry = this.#entry(key);
    if (entry === undefined) return;
    if (kind.sizeOf(value) === 0) this.#shard.remove(key, entry, event);
    else this.#shard.replace(key, entry, value, event, true);
  }

  /** Gives `key` the value `value`, whatever it had. Its expiry ends, unless `keepsExpiry`. `isLocal` as in `ShardState.insert`. Returns the fault if the shard cannot take it. */
  put(key: string, value: StoredValue, keepsExpiry = false, isLocal = false): ErrorReply | null {
    if (this.#stage !== null) {
      this.#stage.change({ key, value, isNew: true });
      return null;
    }
    const old = this.#shard.live(key);
    const refused = refusalOfValue(this.#shard, key, old, bytesOf(value));
    if (refused !== null) return refused;
    const entry = store(this.#shard, key, old, value, this.arg(0), isLocal);
    if (!keepsExpiry) this.#shard.setExpiry(key, entry, NEVER_MS);
    return null;
  }

  /** @see chargesEdits */
  get chargesEdits(): boolean {
    return chargesEdits(this.#shard);
  }

  /** @see rewrittenBytes */
  rewrittenBytes(key: string, wholeBytes: number): number {
    return rewrittenBytes(this.#shard, key, wholeBytes);
  }

  /** Applies `edit` to `old`, the string of `key`. Returns the fault if the shard cannot take the result. */
  editString(key: string, old: StringValue, edit: StringEdit): ErrorReply | null {
    assert(this.#stage === null, "an edit of a string never pauses");
    const entry = this.#shard.live(key);
    const refused = refusalOfValue(this.#shard, key, entry, edit.length);
    if (refused === null) editString(this.#shard, key, entry, old, edit, this.arg(0));
    return refused;
  }

  /** Gives `to` the value of `from`, its expiry and its lease. Answers 0 when there is none, or `to` exists and is not to be replaced. */
  copy(from: string, to: string, replaces: boolean): 0 | 1 | ErrorReply {
    assert(this.#stage === null, "to copy takes little, so it never pauses");
    const source = this.#shard.live(from);
    if (source === undefined || (!replaces && this.#shard.live(to) !== undefined)) return 0;
    const { value } = source;
    const refused = this.put(to, kindOf(value).freeze(value), false, true);
    const copied = this.#shard.keyspace.get(to);
    if (refused !== null || copied === undefined) return refused ?? 0;
    if (this.#shard.keyspace.isOffHeap(source)) this.#shard.keyspace.markOffHeap(copied);
    this.#shard.setExpiry(
      to,
      copied,
      this.#shard.keyspace.expiryOf(source),
      this.#shard.keyspace.momentOf(source),
    );
    const { leases } = this.#shard.locks;
    const lease = leases.beforeChange(from, source);
    if (lease !== undefined) leases.attach(lease, to, copied.version);
    return 1;
  }

  /** Tells who listens what is no change of `key`. */
  note(key: string, note: KeyNote): void {
    this.#shard.note(key, note);
  }

  /** Removes `key`, if it is there. */
  remove(key: string): void {
    if (this.#stage !== null) {
      this.#stage.change({ key, value: null, isNew: true });
      return;
    }
    const entry = this.#shard.live(key);
    if (entry !== undefined) this.#shard.remove(key, entry);
  }

  /** Chance: in an entry that is applied equal on all replicas, and different for each call. */
  get random(): Random {
    this.#random ??= new Random(this.#nextSeed(), this.#nextSeed());
    return this.#random;
  }

  #nextSeed(): number {
    return (this.#stage ?? this.#shard).nextSeed();
  }

  #entry(key: string): Entry | undefined {
    if (this.#writes) return this.#shard.live(key);
    const entry = this.#shard.keyspace.get(key);
    return entry === undefined || isExpired(this.#shard, entry, null) ? undefined : entry;
  }
}

/** The collection of one key while a call changes it. */
export interface OpenCollection<Value extends Collection> {
  readonly value: Value;
  /**
   * To be called once, after the last change, if there was any. A key whose collection is empty disappears. `event`: of the change, where the
   * call has none of its own.
   */
  save(event?: string): void;
}

class LiveCollection<Value extends Collection> implements OpenCollection<Value> {
  readonly value: Value;
  readonly #shard: ShardState;
  readonly #kind: CollectionKind<Value>;
  readonly #key: string;
  readonly #entry: Entry | undefined;
  readonly #bytesBefore: number;
  readonly #callName: string;

  constructor(
    shard: ShardState,
    kind: CollectionKind<Value>,
    key: string,
    value: Value,
    entry: Entry | undefined,
    callName: string,
  ) {
    this.#callName = callName;
    this.#shard = shard;
    this.#kind = kind;
    this.#key = key;
    this.value = value;
    this.#entry = entry;
    this.#bytesBefore = kind.bytesOf(value);
  }

  save(event = this.#callName): void {
    const entry = this.#entry;
    if (this.#kind.sizeOf(this.value) > 0) {
      if (entry === undefined) this.#shard.insert(this.#key, this.value, event);
      else this.#shard.changed(this.#key, entry, this.#bytesBefore, event);
    } else if (entry !== undefined) {
      this.#shard.emptied(this.#key, entry, this.#bytesBefore, event);
    }
  }
}
