/**
 * The memory of full-sized segments: slots in large buffers that all keyspaces of the process share.
 *
 * A buffer for each segment would stay allocated until V8's next full collection, and glibc would then keep it. A buffer of 32 MiB is always
 * mapped on its own: its pages become resident when they are first written, and return to the system when it is freed. New segments go into the
 * fullest arena, so compaction drains the others when data shrinks.
 */
import { freeBuffer } from "../../base/free-buffer.ts";

export const SLOT_BYTES = 256 * 1024;
const ARENA_SLOTS = 128;
/** An empty arena is kept while the others have fewer free slots, so that steady churn maps nothing. */
const SPARE_SLOTS_MIN = 16;

class Arena {
  readonly buffer = new ArrayBuffer(ARENA_SLOTS * SLOT_BYTES);
  /** The last one is used next, so resident slots come before untouched ones. */
  readonly freeOffsets = Array.from({ length: ARENA_SLOTS }, (_, at) => (ARENA_SLOTS - 1 - at) * SLOT_BYTES);
}

/** Its contents are arbitrary when it is taken. */
export interface Slot {
  readonly arena: Arena;
  readonly offset: number;
}

export class Arenas {
  readonly #arenas = new Set<Arena>();
  readonly #empty: Arena[] = [];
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

  take(): Slot {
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

  /** Views on the slot must not be used afterwards. */
  giveBack(slot: Slot): void {
    this.#free(slot);
    for (let arena = this.#takeSurplus(); arena !== undefined; arena = this.#takeSurplus())
      freeBuffer(arena.buffer);
  }

  /** Gives back whatever `slots` holds when `owner` has been garbage collected. */
  giveBackAfter(owner: object, slots: Set<Slot>): void {
    this.#owners.register(owner, slots);
  }

  #free({ arena, offset }: Slot): void {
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
