/**
 * The memory of all but the smallest segments: slots in large buffers that all keyspaces of the process share.
 *
 * A buffer for each segment would stay allocated until V8's next full collection, and glibc would then keep it. A buffer of 32 MiB is always
 * mapped on its own: its pages become resident when they are first written, and return to the system when it is freed. New segments go into the
 * fullest arena, so compaction drains the others when data shrinks.
 *
 * A slot can be divided into equal parts for smaller segments. It becomes whole again when all of them are free, so the memory that a log used
 * while it was short serves its full-sized segments later.
 */
import { freeBuffer } from "../../../foundation/base/buffers/free-buffer.ts";

export const SLOT_BYTES = 256 * 1024;
/** Smaller segments belong to logs of at most 64 KiB, for which a process does not map an arena. */
export const PART_BYTES_MIN = 8 * 1024;
const ARENA_SLOTS = 128;
/** An empty arena is kept while the others have fewer free slots, so that steady churn maps nothing. */
const SPARE_SLOTS_MIN = 16;

class Arena {
  readonly buffer = new ArrayBuffer(ARENA_SLOTS * SLOT_BYTES);
  /** The offsets of the free slots. The last one is used next, so resident slots come before untouched ones. */
  readonly freeOffsets = Array.from({ length: ARENA_SLOTS }, (_, at) => (ARENA_SLOTS - 1 - at) * SLOT_BYTES);
}

/** A range of an arena. Its initial contents are arbitrary. */
export interface Slot {
  readonly arena: Arena;
  readonly offset: number;
  /** The divided slot, if this range is only a part of one. */
  readonly partOf?: DividedSlot;
}

interface DividedSlot {
  readonly whole: Slot;
  readonly partBytes: number;
  readonly freeOffsets: number[];
}

export class Arenas {
  readonly #arenas = new Set<Arena>();
  readonly #empty: Arena[] = [];
  /** The divided slots that have a free part, by the size of their parts. */
  readonly #divided = new Map<number, Set<DividedSlot>>();
  #usedSlots = 0;
  readonly #owners = new FinalizationRegistry<Set<Slot>>((slots) => {
    for (const slot of slots) this.#free(slot);
    // Unmapping takes milliseconds for each arena, so these are left to the collector's thread.
    while (this.#takeSurplus() !== undefined);
  });

  get mappedBytes(): number {
    return this.#arenas.size * ARENA_SLOTS * SLOT_BYTES;
  }

  get usedBytes(): number {
    return this.#usedSlots * SLOT_BYTES;
  }

  /** Allocates a slot. `bytes` is a power of two from {@link PART_BYTES_MIN} to {@link SLOT_BYTES}. */
  take(bytes = SLOT_BYTES): Slot {
    if (bytes < SLOT_BYTES) return this.#takePart(bytes);
    let arena: Arena | undefined;
    for (const each of this.#arenas) {
      const free = each.freeOffsets.length;
      if (free > 0 && (arena === undefined || free < arena.freeOffsets.length)) arena = each;
    }
    arena ??= new Arena();
    this.#arenas.add(arena);
    if (this.#empty.includes(arena)) this.#empty.splice(this.#empty.indexOf(arena), 1);
    this.#usedSlots++;
    return { arena, offset: arena.freeOffsets.pop() as number };
  }

  /** Frees a slot. Views on the slot must not be used afterwards. */
  giveBack(slot: Slot): void {
    this.#free(slot);
    for (let arena = this.#takeSurplus(); arena !== undefined; arena = this.#takeSurplus())
      freeBuffer(arena.buffer);
  }

  /** Frees the remaining `slots` when `owner` has been garbage collected. */
  giveBackAfter(owner: object, slots: Set<Slot>): void {
    this.#owners.register(owner, slots);
  }

  #takePart(partBytes: number): Slot {
    const open = this.#divided.get(partBytes) ?? new Set();
    this.#divided.set(partBytes, open);
    const [partOf = this.#divide(partBytes)] = open;
    const offset = partOf.freeOffsets.pop() as number;
    if (partOf.freeOffsets.length === 0) open.delete(partOf);
    else open.add(partOf);
    return { arena: partOf.whole.arena, offset, partOf };
  }

  #divide(partBytes: number): DividedSlot {
    const whole = this.take();
    const freeOffsets = Array.from(
      { length: SLOT_BYTES / partBytes },
      (_, at) => whole.offset + at * partBytes,
    );
    return { whole, partBytes, freeOffsets };
  }

  #freePart(divided: DividedSlot, offset: number): void {
    const open = this.#divided.get(divided.partBytes) as Set<DividedSlot>;
    if (divided.freeOffsets.push(offset) < SLOT_BYTES / divided.partBytes) {
      open.add(divided);
      return;
    }
    open.delete(divided);
    this.#free(divided.whole);
  }

  #free({ arena, offset, partOf }: Slot): void {
    if (partOf !== undefined) {
      this.#freePart(partOf, offset);
      return;
    }
    this.#usedSlots--;
    if (arena.freeOffsets.push(offset) === ARENA_SLOTS) this.#empty.push(arena);
  }

  /** Removes an empty arena that is not needed as a spare. */
  #takeSurplus(): Arena | undefined {
    const freeElsewhere = (this.#arenas.size - 1) * ARENA_SLOTS - this.#usedSlots;
    const arena = this.#usedSlots === 0 || freeElsewhere >= SPARE_SLOTS_MIN ? this.#empty.pop() : undefined;
    if (arena !== undefined) this.#arenas.delete(arena);
    return arena;
  }
}

export const ARENAS = new Arenas();
