/**
 * Keeps the long strings to which recent replies of one replica refer. A pinned string shares its pages with the stored one, so
 * it takes memory only after its key has changed. Pins are not replicated state, and no reply to a log entry depends on them.
 */
import { PAGE_BYTES, PagedString } from "../../store/collections/paged-string.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import type { Reply } from "../reply.ts";
import { hasReference, rangeOf, replaceReferences, type StringRange } from "./references.ts";

/** An unused pin is dropped after this many sweeps. That is ten seconds, which is enough for a reader to find a new leader. */
const IDLE_SWEEPS_MAX = 100;
/** Beyond this number, the least recently used pin is dropped. */
const PINS_MAX = 256;

interface Pin extends Pick<StringRange, "key" | "version"> {
  readonly value: PagedString;
  /** The number of readers that have received a reference and have not finished reading it from this replica. */
  readers: number;
  idleSweeps: number;
}

export class PinnedStrings {
  readonly #shard: { readonly keyspace: Keyspace };
  /** The pins by version and key, least recently used first. */
  readonly #pins = new Map<string, Pin>();

  constructor(shard: { readonly keyspace: Keyspace }) {
    this.#shard = shard;
  }

  get size(): number {
    return this.#pins.size;
  }

  /** Keeps the string for one more reader. Its key must have the version of `range` now. */
  pin(range: StringRange): void {
    const pin = this.#use(range);
    if (pin !== undefined) pin.readers++;
  }

  /**
   * Returns the whole string that `range` is a part of, or undefined if this replica does not have that version. The caller must
   * not change it.
   */
  find(range: StringRange): PagedString | undefined {
    return this.#use(range)?.value;
  }

  /** Returns whether the key still has that version. */
  isStored({ key, version }: Pick<StringRange, "key" | "version">): boolean {
    return this.#shard.keyspace.get(key)?.version === version;
  }

  /** Notes that a reader has finished. */
  release(range: StringRange): void {
    const pin = this.#pins.get(nameOf(range));
    // A pin that `find` has made has an unknown number of readers, so it stays until it is idle.
    if (pin !== undefined && pin.readers > 0 && --pin.readers === 0) this.#pins.delete(nameOf(range));
  }

  /** Replaces the references in a reply that this replica has just given by their bytes. */
  resolve(reply: Reply): Reply {
    if (this.#pins.size === 0 || !hasReference(reply)) return reply;
    return replaceReferences(reply, (reference) => {
      const range = rangeOf(reference);
      const whole = this.find(range);
      this.release(range);
      return whole === undefined ? reference : partOf(whole, range);
    });
  }

  /**
   * Drops the pins whose readers have gone, or have read from another replica. Runs ten times a second.
   *
   * A pin takes memory for the pages that have changed since. The most recently used pins stay if they fit into `freeBytes`, and
   * the others are dropped, so that their readers begin again. Returns what is left of `freeBytes`.
   */
  sweep(freeBytes = Number.POSITIVE_INFINITY): number {
    if (this.#pins.size === 0) return freeBytes;
    let leftBytes = freeBytes;
    const lastKept = new Map<string, PagedString>();
    for (const [name, pin] of [...this.#pins].reverse()) {
      const bytes = this.#bytesOf(pin, lastKept.get(pin.key));
      if (++pin.idleSweeps > IDLE_SWEEPS_MAX || bytes > Math.max(0, leftBytes)) this.#pins.delete(name);
      else {
        leftBytes -= bytes;
        lastKept.set(pin.key, pin.value);
      }
    }
    return leftBytes;
  }

  /** Returns the memory that `pin` takes beside the stored string, and beside another version that is `counted` already. */
  #bytesOf(pin: Pin, counted: PagedString | undefined): number {
    if (this.isStored(pin)) return 0;
    const entry = this.#shard.keyspace.get(pin.key);
    const others = [entry?.isString === true ? entry.value : undefined, counted];
    return pin.value.bytesBeside(others.filter((other) => other instanceof PagedString));
  }

  #use(range: StringRange): Pin | undefined {
    const name = nameOf(range);
    const pin = this.#pins.get(name) ?? this.#freeze(range);
    if (pin === undefined) return undefined;
    pin.idleSweeps = 0;
    this.#pins.delete(name);
    this.#pins.set(name, pin);
    const [oldest = name] = this.#pins.keys();
    if (this.#pins.size > PINS_MAX) this.#pins.delete(oldest);
    return pin;
  }

  #freeze({ key, version }: StringRange): Pin | undefined {
    const entry = this.#shard.keyspace.get(key);
    const value = entry?.version === version && entry.isString ? entry.value : null;
    return value instanceof PagedString
      ? { key, version, value: value.copy(), readers: 0, idleSweeps: 0 }
      : undefined;
  }
}

function nameOf({ key, version }: StringRange): string {
  return `${version} ${key}`;
}

function partOf(whole: PagedString, { start, length }: StringRange): PagedString {
  if (length === whole.length) return whole;
  const part = new PagedString();
  for (let done = 0; done < length; done += PAGE_BYTES)
    part.set(done, whole.slice(start + done, start + Math.min(length, done + PAGE_BYTES)));
  return part;
}
