/**
 * The requests of one connection that were sent on the byte path and are not answered yet, in order. Its slots are reused.
 *
 * The ring handles only small replies that can be written at once. For anything else it hands all its requests over to the connection's
 * queue, which then knows them as running requests. So only one of the two holds requests at any time.
 */

import { plainForm, type ReplyForm } from "../../../execution/commands/replies/reply-forms.ts";
import { isPlainResult } from "../../../execution/commands/replies/script-reply.ts";
import { argumentsAt } from "../../../execution/resp/request-scan.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { NO_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { PackedReply } from "../../../storage/shard/reply.ts";
import type { ReplySink, StringSource } from "../../../storage/shard/shard-api.ts";
import type { CommandEntry } from "../command-table.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import { UNKNOWN_COMMAND } from "../stand-in-commands.ts";
import type { ByteTransaction } from "./byte-transaction.ts";
import { KeyHashes } from "./key-hashes.ts";

const REPLY_BYTES_MAX = 32 * 1024;
/** The memory that each element of a reply takes beside its text. */
const ELEMENT_BYTES = 32;
const NO_SLOTS: readonly RingSlot[] = [];

/**
 * - `read`: a query that has no place in the log.
 * - `following-read`: a read after READONLY that runs as a linearizable one. @see Request.followsWrite
 * - `logged-read`: a read that precedes a write of its key. Its reply is that of a transaction. @see pipeline/logged-read.ts
 * - `write`: a command or a transaction.
 */
export type SlotKind = "read" | "following-read" | "logged-read" | "write" | "script";

export interface RingOwner {
  readonly queue: Pick<RequestQueue, "noteAnswerSize" | "turnTimeMs">;
  /** Called when the oldest request without a reply in the output has got its reply. */
  onNextSettled(): void;
  /** Copies the reply of `slot` to the output, if all earlier ones can be written. Returns its size, or 0 if it was not copied. */
  copyReply(slot: RingSlot, source: StringSource, shard: ShardId): number;
  /** Counts the requests whose replies are in the output, and removes them from the ring. */
  retireWritten(): void;
  /** @see ByteRequests.raiseReadFloor */
  raiseReadFloor(shard: ShardId): void;
  /** Creates the request of `slot` and adds it to the queue as a running one. Returns the sink for its outcome. */
  adopt(slot: RingSlot): ReplySink;
}

export class RingSlot implements ReplySink {
  readonly acceptsPacked = true;
  readonly #ring: RequestRing;
  entry: CommandEntry = UNKNOWN_COMMAND;
  form: ReplyForm = plainForm;
  /** Set if the slot stands for all requests from MULTI to EXEC. Its entry is then that of EXEC. */
  transaction: ByteTransaction | null = null;
  kind: SlotKind = "read";
  shard: ShardId = NO_SHARD;
  /** The request as it was received lies at `offset` of `source`. */
  source = "";
  offset = 0;
  /** Replaces `source` for a long write. @see ArgumentBytes.outline */
  outline: string[] | null = null;
  /** The size of a large write, and 0 for any other request. */
  claimedBytes = 0;
  /** The monotonic times of arrival and reply. `answeredMs` is 0 unless the reply had to wait for earlier ones. */
  startedMs = 0;
  answeredMs = 0;
  /** The hashes of the keys. A write omits them if no read precedes it, unless its connection reads locally. */
  readonly keys = new KeyHashes();
  isSettled = false;
  value: Reply = null;
  /** The size of the reply if it was copied to the output instead of being kept in `value`; otherwise 0. */
  copiedBytes = 0;
  /** The sink in the queue after a hand-over. The slot then only passes its outcome on. */
  successor: ReplySink | null = null;

  constructor(ring: RequestRing) {
    this.#ring = ring;
  }

  /** The arguments of the request, or of the EXEC of a transaction. Each use decodes them. */
  get sent(): readonly string[] {
    return this.outline ?? argumentsAt(this.source, this.offset + (this.transaction?.execOffset ?? 0));
  }

  /** Whether this is a read without a place in the log, which may see later writes. */
  get isUnordered(): boolean {
    return this.kind === "read" || this.kind === "following-read";
  }

  /** Whether the queue must check the order of this read and later ones. @see RequestRing.wasOvertaken */
  get #mayBeLate(): boolean {
    return this.keys.count > 1 && this.isUnordered && this.#ring.wasOvertaken(this);
  }

  copyFrom(source: StringSource, shard: ShardId): boolean {
    if (this.successor !== null || this.entry.bytes?.readsStrings !== true || this.#mayBeLate) return false;
    this.copiedBytes = this.#ring.owner.copyReply(this, source, shard);
    return this.copiedBytes > 0;
  }

  reply(value: Reply): void {
    if (this.successor === null) {
      const bytes = this.copiedBytes || sizeOf(value);
      const isUsual =
        this.copiedBytes > 0 ||
        (bytes <= REPLY_BYTES_MAX && (this.kind === "script" ? isPlainResult(value) : !this.#mayBeLate));
      if (isUsual) {
        this.#ring.settle(this, value, bytes);
        return;
      }
      this.#ring.handOver();
    }
    this.successor?.reply(value instanceof PackedReply ? value.unpack() : value);
  }

  fail(error: CremaError): void {
    if (this.successor === null) this.#ring.handOver();
    this.successor?.fail(error);
  }

  isAbandoned(): boolean {
    return this.successor?.isAbandoned?.() === true;
  }

  onLateRead(): void {
    if (this.successor === null) this.#ring.handOver();
    this.successor?.onLateRead?.();
  }
}

export class RequestRing {
  size = 0;
  /** The number of requests that have no reply yet. */
  unsettled = 0;
  /** The number of oldest requests whose replies are in the output. */
  written = 0;
  /** The number of unanswered reads without a place in the log. */
  reads = 0;
  /** The sum of {@link RingSlot.claimedBytes}. */
  claimedBytes = 0;
  readonly owner: RingOwner;
  /** The number of slots is 0 or a power of two. */
  #slots: RingSlot[] = [];
  #head = 0;

  constructor(owner: RingOwner) {
    this.owner = owner;
  }

  /** The oldest request; null if there is none. */
  get first(): RingSlot | null {
    return this.size === 0 ? null : this.#at(0);
  }

  /** The oldest request whose reply is not in the output; null if there is none. */
  get nextToWrite(): RingSlot | null {
    return this.written === this.size ? null : this.#at(this.written);
  }

  /** Returns the slot that {@link push} will add, without keys. */
  prepare(): RingSlot {
    if (this.size === this.#slots.length) this.#grow();
    const slot = this.#at(this.size);
    slot.keys.count = 0;
    return slot;
  }

  push(): void {
    this.unsettled++;
    const slot = this.#at(this.size++);
    this.claimedBytes += slot.claimedBytes;
    if (slot.isUnordered) this.reads++;
  }

  /** Removes the oldest request, whose reply has been written. */
  shift(): void {
    const slot = this.#at(0);
    slot.isSettled = false;
    slot.value = null;
    slot.copiedBytes = 0;
    slot.source = "";
    slot.outline = null;
    this.claimedBytes -= slot.claimedBytes;
    slot.transaction = null;
    this.#head = (this.#head + 1) & (this.#slots.length - 1);
    this.size--;
    this.written--;
  }

  /**
   * Returns the unanswered reads that must be decided before a write of `keys`, oldest first: those that have one of the keys, and the
   * earlier reads that share a key with one of them, which could otherwise show a newer value.
   */
  readsBefore(keys: KeyHashes): readonly RingSlot[] {
    let found = NO_SLOTS;
    for (let position = this.size - 1, left = this.reads; left > 0; position--) {
      const slot = this.#at(position);
      if (slot.isSettled || !slot.isUnordered) continue;
      left--;
      if (slot.keys.intersects(keys) || sharesKey(slot, found)) found = [slot, ...found];
    }
    return found;
  }

  /** Records that `read` has got a place in the log. */
  noteLogged(read: RingSlot): void {
    read.kind = "logged-read";
    this.reads--;
  }

  /** Whether one of these keys may have an unanswered write, or an unanswered read that follows a write. A local read would overtake it. */
  hasOrdered(keys: KeyHashes): boolean {
    for (let position = this.written; position < this.size; position++) {
      const slot = this.#at(position);
      if (slot.kind !== "read" && !slot.isSettled && slot.keys.intersects(keys)) return true;
    }
    return false;
  }

  /**
   * Whether a later read of one of the keys of `read` already has its reply. A lock on another key may have delayed `read`, which could then
   * show the newer value. The queue repeats the later read in that case.
   */
  wasOvertaken(read: RingSlot): boolean {
    const slots = this.#slots;
    for (let position = this.size - 1; position >= 0; position--) {
      const slot = slots[(this.#head + position) & (slots.length - 1)] as RingSlot;
      if (slot === read) break;
      if (slot.isSettled && slot.isUnordered && slot.keys.intersects(read.keys)) return true;
    }
    return false;
  }

  settle(slot: RingSlot, value: Reply, bytes: number): void {
    const { owner } = this;
    const isNext = slot === this.#at(this.written);
    slot.value = value;
    slot.isSettled = true;
    slot.answeredMs = isNext && this.written === 0 ? 0 : owner.queue.turnTimeMs();
    this.unsettled--;
    if (slot.isUnordered) this.reads--;
    if (slot.kind === "following-read") owner.raiseReadFloor(slot.shard);
    owner.queue.noteAnswerSize(bytes);
    if (slot.copiedBytes > 0) this.written++;
    if (isNext) owner.onNextSettled();
  }

  /** Moves all requests to the queue. */
  handOver(): void {
    if (this.written > 0) this.owner.retireWritten();
    if (this.size === 0) return;
    const slots = Array.from({ length: this.size }, (_, position) => this.#at(position));
    this.#slots = [];
    this.#head = 0;
    this.size = 0;
    this.unsettled = 0;
    this.reads = 0;
    this.claimedBytes = 0;
    for (const slot of slots) slot.successor = this.owner.adopt(slot);
    for (const slot of slots) if (slot.isSettled) slot.reply(slot.value);
  }

  #at(position: number): RingSlot {
    return this.#slots[(this.#head + position) & (this.#slots.length - 1)] as RingSlot;
  }

  #grow(): void {
    const { size } = this;
    this.#slots = Array.from({ length: Math.max(1, 2 * size) }, (_, position) =>
      position < size ? this.#at(position) : new RingSlot(this),
    );
    this.#head = 0;
  }
}

function sharesKey({ keys }: RingSlot, others: readonly RingSlot[]): boolean {
  for (const other of others) if (keys.intersects(other.keys)) return true;
  return false;
}

/** Returns the memory that `value` takes. It is infinite if the value contains an error, a long string or a reference to one. */
function sizeOf(value: Reply): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 0;
  if (!Array.isArray(value))
    return value instanceof PackedReply
      ? value.page.length + value.count * ELEMENT_BYTES
      : Number.POSITIVE_INFINITY;
  let bytes = value.length * ELEMENT_BYTES;
  for (let at = 0; at < value.length && bytes <= REPLY_BYTES_MAX; at++) {
    const each: Reply = value[at];
    bytes += typeof each === "string" ? each.length : sizeOf(each);
  }
  return bytes;
}
