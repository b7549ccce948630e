/**
 * The expiry times of records: a 4-ary min-heap in typed arrays, 20 bytes for each expiring key. Each record stores its position, so changing or
 * removing an expiry leaves no garbage. The arrays are paged, so the heap grows and shrinks without copying.
 */
import { DATABASES } from "../../../foundation/base/databases.ts";
import { EXPIRY_POSITIONS, expiryPositionAt, NOT_EXPIRING, setExpiryPosition } from "./record.ts";
import { databaseAt } from "./record-handles.ts";
import { offsetOf, type Segment, type SegmentPool } from "./segment.ts";

const ARITY = 4;
const PAGE_BITS = 12;
const PAGE_ITEMS = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_ITEMS - 1;
/** The first page starts this small, and doubles. */
const PAGE_ITEMS_MIN = 8;
const ITEM_BYTES = 20;

class Page {
  /** Machine time in milliseconds. */
  readonly times: Float64Array;
  /** The expiry times in milliseconds since 1970. */
  readonly moments: Float64Array;
  readonly addresses: Int32Array;

  constructor(items: number, contents?: Page) {
    this.times = new Float64Array(items);
    this.moments = new Float64Array(items);
    this.addresses = new Int32Array(items);
    if (contents === undefined) return;
    this.times.set(contents.times);
    this.moments.set(contents.moments);
    this.addresses.set(contents.addresses);
  }
}

export class ExpiryHeap {
  /** The number of expiring keys in each database. */
  readonly databaseSizes = new Int32Array(DATABASES);
  readonly #pool: SegmentPool;
  readonly #period: number;
  readonly #pages: Page[] = [];
  #capacity = 0;
  /** The number of expiring keys. Only this class sets it. */
  size = 0;

  /** Records store their position modulo `period`. */
  constructor(pool: SegmentPool, period = EXPIRY_POSITIONS) {
    this.#pool = pool;
    this.#period = period;
  }

  get allocatedBytes(): number {
    return this.#capacity * ITEM_BYTES;
  }

  /** Returns the position of the record at `at` of `segment`, or {@link NOT_EXPIRING}. A record that has just moved is known by its former `address`. */
  positionOf(segment: Segment, at: number, address?: number): number {
    let position = expiryPositionAt(segment.view, at);
    if (this.size <= this.#period || position === NOT_EXPIRING) return position;
    const wanted = address ?? segment.addressOf(at);
    while (this.addressAt(position) !== wanted) position += this.#period;
    return position;
  }

  timeAt(position: number): number {
    return (this.#pages[position >>> PAGE_BITS] as Page).times[position & PAGE_MASK] as number;
  }

  momentAt(position: number): number {
    return (this.#pages[position >>> PAGE_BITS] as Page).moments[position & PAGE_MASK] as number;
  }

  addressAt(position: number): number {
    return this.#pageOf(position).addresses[position & PAGE_MASK] as number;
  }

  /** Updates the address at `position` after its record has moved. */
  setAddress(position: number, address: number): void {
    this.#pageOf(position).addresses[position & PAGE_MASK] = address;
  }

  /** Sets the expiry of the record at `address`, whose position so far is `position`. */
  set(address: number, position: number, timeMs: number, momentMs: number): void {
    if (position === NOT_EXPIRING && this.size === this.#capacity) this.#grow();
    if (position === NOT_EXPIRING) this.#count(address, 1);
    this.#settle(position === NOT_EXPIRING ? this.size++ : position, address, timeMs, momentMs);
  }

  remove(position: number): void {
    this.#count(this.addressAt(position), -1);
    this.#updateRecord(this.addressAt(position), NOT_EXPIRING);
    const last = --this.size;
    if (position !== last)
      this.#settle(position, this.addressAt(last), this.timeAt(last), this.momentAt(last));
    if (this.#capacity - last < 2 * PAGE_ITEMS) return;
    this.#pages.pop();
    this.#capacity -= PAGE_ITEMS;
  }

  /** Calls `visit` with up to `max` positions that expire at or before `nowMs`, in no particular order, and returns their number. */
  visitDue(nowMs: number, max: number, visit: ((position: number) => void) | null): number {
    if (this.size === 0 || this.timeAt(0) > nowMs) return 0;
    // The parent of a due item is due, so only the top of the heap is walked.
    const stack = [0];
    let count = 0;
    for (; count < max && stack.length > 0; count++) {
      const position = stack.pop() as number;
      visit?.(position);
      const end = Math.min(this.size, ARITY * (position + 1) + 1);
      for (let child = ARITY * position + 1; child < end; child++)
        if (this.timeAt(child) <= nowMs) stack.push(child);
    }
    return count;
  }

  #count(address: number, change: number): void {
    const database = databaseAt(this.#pool.segmentOf(address), offsetOf(address));
    this.databaseSizes[database] = (this.databaseSizes[database] as number) + change;
  }

  #pageOf(position: number): Page {
    return this.#pages[position >>> PAGE_BITS] as Page;
  }

  #grow(): void {
    if (this.#capacity < PAGE_ITEMS) {
      this.#capacity = Math.max(PAGE_ITEMS_MIN, 2 * this.#capacity);
      this.#pages[0] = new Page(this.#capacity, this.#pages[0]);
    } else {
      this.#pages.push(new Page(PAGE_ITEMS));
      this.#capacity += PAGE_ITEMS;
    }
  }

  /** Moves the vacancy at `from` up or down until the item belongs there, and fills it. */
  #settle(from: number, address: number, timeMs: number, momentMs: number): void {
    let vacancy = from;
    while (vacancy > 0 && this.timeAt((vacancy - 1) >>> 2) > timeMs)
      vacancy = this.#pull((vacancy - 1) >>> 2, vacancy);
    for (let first = ARITY * vacancy + 1; first < this.size; first = ARITY * vacancy + 1) {
      let earliest = first;
      const end = Math.min(this.size, first + ARITY);
      for (let child = first + 1; child < end; child++)
        if (this.timeAt(child) < this.timeAt(earliest)) earliest = child;
      if (this.timeAt(earliest) >= timeMs) break;
      vacancy = this.#pull(earliest, vacancy);
    }
    this.#put(vacancy, address, timeMs, momentMs);
  }

  /** Moves the item at `from` into `vacancy`, and returns the new vacancy. */
  #pull(from: number, vacancy: number): number {
    this.#put(vacancy, this.addressAt(from), this.timeAt(from), this.momentAt(from));
    return from;
  }

  #put(position: number, address: number, timeMs: number, momentMs: number): void {
    const page = this.#pageOf(position);
    page.times[position & PAGE_MASK] = timeMs;
    page.moments[position & PAGE_MASK] = momentMs;
    page.addresses[position & PAGE_MASK] = address;
    this.#updateRecord(address, position);
  }

  #updateRecord(address: number, position: number): void {
    setExpiryPosition(
      this.#pool.segmentOf(address).view,
      offsetOf(address),
      position < this.#period ? position : position % this.#period,
    );
  }
}
