/** A disk for eventual keyspaces in virtual time. It outlives processes, can be slow, and can fail after storing a part of a batch. */
import type { Random } from "../../foundation/base/random.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { RecordReader } from "../../keyspaces/eventual/record-codec.ts";
import type { KeyedRecord } from "../../keyspaces/eventual/replica.ts";
import type { EventualStorage, StoredChange } from "../../keyspaces/eventual/storage.ts";

/** The first byte of a stored record. */
const RECORD_FORMAT = 1;

/** Runs the completion of a write in the process that asked for it. */
export type Enter = (complete: () => void) => void;

export class VirtualEventualDisk {
  /** How long a write takes. */
  delayMs = 1;
  isFailing = false;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #values = new Map<string, Uint8Array>();
  /** The decoded contents of `#values`, by collection and key. */
  readonly #records = new Map<string, KeyedRecord>();
  #opened = 0;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  get values(): readonly Uint8Array[] {
    return [...this.#values.values()];
  }

  get(id: string, key: string): KeyedRecord | undefined {
    return this.#records.get(placeOf(id, key));
  }

  /** Opens the disk for a new process. Writes that an earlier one has begun never complete. */
  open(enter: Enter = (complete) => complete()): EventualStorage {
    const session = ++this.#opened;
    const values = this.values;
    return {
      async *load() {
        for (const value of values) yield [new Uint8Array(0), value];
      },
      write: (changes) =>
        new Promise((resolve, reject) => {
          const complete = (): void => {
            if (session !== this.#opened) return;
            const count = this.isFailing ? this.#random.nextBelow(changes.length + 1) : changes.length;
            for (const change of changes.slice(0, count)) this.#apply(change);
            if (this.isFailing) reject(new Error("EIO: i/o error, write"));
            else resolve();
          };
          this.#clock.setTimer(this.delayMs, () => enter(complete));
        }),
      close: async () => {},
    };
  }

  #apply({ key, value }: StoredChange): void {
    const name = key.join();
    const before = decoded(this.#values.get(name));
    if (before !== null) this.#records.delete(placeOf(before.id, before.key));
    if (value === null) this.#values.delete(name);
    else this.#values.set(name, value);
    const now = decoded(value ?? undefined);
    if (now !== null) this.#records.set(placeOf(now.id, now.key), now);
  }
}

function placeOf(id: string, key: string): string {
  return `${id.length} ${id}${key}`;
}

function decoded(value: Uint8Array | undefined): KeyedRecord | null {
  if (value?.[0] !== RECORD_FORMAT) return null;
  return new RecordReader(new ByteReader(value, 1)).read();
}
