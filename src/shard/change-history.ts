/**
 * The last changes of a shard, kept so that a watcher that lost its connection can continue. Limited in
 * number and bytes. One flat array instead of objects, so that recording a change allocates nothing and
 * touches one place in memory.
 */

import { assert } from "../base/assert.ts";
import { readLatin1 } from "../base/latin1.ts";
import type { StringValue } from "../store/value-table.ts";
import type { Change } from "./change.ts";

/** Where the fields of a change lie, from its first. */
const TYPE = 0;
const KEY = 1;
const VALUE = 2;
const EVENT = 3;
/** Of key and value. With it, dropping a change does not touch its strings, which have long left the processor's cache. */
const SIZE = 4;
const FIELDS = 5;

/** A change whose key is a log entry has offsets instead of strings: the start of the value, and the start of the key times this plus its length. */
const KEY_LENGTHS = 128;

export class ChangeHistory {
  #capacity: number;
  #bytesMax: number;
  #scale = 1;
  /** The change of revision r is the (r % capacity)th. */
  #ring: (StringValue | Uint8Array | number | null | undefined)[];
  /** Revision of the last change ever recorded. */
  #last: number;
  /** Changes kept: revisions `#last - #count + 1` .. `#last`. */
  #count = 0;
  #bytes = 0;
  /** The changes before a jump of the revisions, until the first one after it is forgotten. */
  #earlier: ChangeHistory | null;

  /** `revision` is that of the last change before this history begins. No change lies between the end of `earlier` and it. */
  constructor(capacity: number, bytesMax: number, revision: number, earlier: ChangeHistory | null = null) {
    this.#earlier = earlier;
    if (earlier !== null) earlier.#earlier = null;
    this.#capacity = capacity;
    this.#bytesMax = bytesMax;
    this.#ring = new Array(capacity * FIELDS).fill(undefined);
    this.#last = revision;
  }

  get lastRevision(): number {
    return this.#last;
  }

  /** Keeps `scale` times as much as it was created for. @see limit-scale.ts */
  scaleTo(scale: number): void {
    if (scale === this.#scale) return;
    const capacity = (this.#capacity / this.#scale) * scale;
    this.#bytesMax = (this.#bytesMax / this.#scale) * scale;
    this.#scale = scale;
    while (this.#count > capacity || this.#bytes > this.#bytesMax) this.#forgetOldest();
    const ring = new Array(capacity * FIELDS).fill(undefined);
    for (let revision = this.#last - this.#count + 1; revision <= this.#last; revision++)
      for (let field = 0; field < FIELDS; field++)
        ring[(revision % capacity) * FIELDS + field] = this.#ring[this.#placeOf(revision) + field];
    this.#ring = ring;
    this.#capacity = capacity;
  }

  /** Records the next change and answers its revision. A change larger than the byte limit forgets everything. */
  record(type: Change["type"], key: string, value: StringValue | null, event?: string): number {
    return this.#add(type, key, value, event, key.length + (value === null ? 0 : value.length));
  }

  /** Records a `put` whose key, shorter than 128 bytes, and value lie in `entry`. Its bytes must never change. */
  recordPut(
    entry: Uint8Array,
    keyStart: number,
    keyBytes: number,
    valueStart: number,
    valueBytes: number,
  ): void {
    this.#add("put", entry, valueStart, keyStart * KEY_LENGTHS + keyBytes, keyBytes + valueBytes);
  }

  /** Replaces the change of the same revision, if that is still kept. */
  overwrite({ revision, type, key, value, event }: Change): void {
    if (revision <= this.#last - this.#count) return;
    const at = this.#placeOf(revision);
    this.#bytes -= this.#ring[at + SIZE] as number;
    this.#ring.splice(at, FIELDS, type, key, value, event, 0);
  }

  #add(
    type: Change["type"],
    key: string | Uint8Array,
    value: StringValue | number | null,
    event: string | number | undefined,
    size: number,
  ): number {
    const ring = this.#ring;
    const at = this.#placeOf(++this.#last);
    if (this.#count === this.#capacity) {
      this.#bytes -= ring[at + SIZE] as number;
      this.#earlier = null;
    } else this.#count++;
    ring[at + TYPE] = type;
    ring[at + KEY] = key;
    ring[at + VALUE] = value;
    ring[at + EVENT] = event;
    ring[at + SIZE] = size;
    this.#bytes += size;
    while (this.#bytes > this.#bytesMax) this.#forgetOldest();
    return this.#last;
  }

  /**
   * Every change after `revision`, oldest first; "compacted" if the first of them is no longer kept. A
   * revision that is ahead, because the watcher comes from a newer replica, has no changes yet.
   */
  since(revision: number): readonly Change[] | "compacted" {
    if (revision >= this.#last) return [];
    const start = this.#last - this.#count;
    const earlier = revision < start ? (this.#earlier?.since(revision) ?? "compacted") : [];
    if (earlier === "compacted") return earlier;
    const changes = [...earlier];
    for (let at = Math.max(revision, start) + 1; at <= this.#last; at++) changes.push(this.#changeOf(at));
    return changes;
  }

  #changeOf(revision: number): Change {
    const ring = this.#ring;
    const at = this.#placeOf(revision);
    const type = ring[at + TYPE];
    assert(type !== undefined, "a kept revision has its change", { revision });
    const entry = ring[at + KEY];
    if (entry instanceof Uint8Array) {
      const keySpan = ring[at + EVENT] as number;
      const keyBytes = keySpan % KEY_LENGTHS;
      return {
        revision,
        type: "put",
        key: readLatin1(entry, Math.floor(keySpan / KEY_LENGTHS), keyBytes),
        value: readLatin1(entry, ring[at + VALUE] as number, (ring[at + SIZE] as number) - keyBytes),
        event: undefined,
      };
    }
    return {
      revision,
      type,
      key: ring[at + KEY],
      value: ring[at + VALUE],
      event: ring[at + EVENT],
    } as Change;
  }

  #forgetOldest(): void {
    const at = this.#placeOf(this.#last - this.#count + 1);
    this.#bytes -= this.#ring[at + SIZE] as number;
    for (let field = 0; field < FIELDS; field++) this.#ring[at + field] = undefined;
    this.#count--;
    this.#earlier = null;
  }

  #placeOf(revision: number): number {
    return (revision % this.#capacity) * FIELDS;
  }
}
