/**
 * The requests of one connection that were sent on the byte path and are not answered yet, in order. Its slots are reused.
 *
 * The ring handles only small replies that can be written at once. For anything else it hands all its requests over to the connection's
 * queue, which then knows them as running requests. So only one of the two holds requests at any time.
 */

import { plainForm, type ReplyForm } from "../../../execution/commands/replies/reply-forms.ts";
import { argumentsAt } from "../../../execution/resp/request-scan.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ErrorReply, type Reply, replyBytes, replyMemoryBytes } from "../../../storage/shard/reply.ts";
import type { ReplySink, StringSource } from "../../../storage/shard/shard-api.ts";
import { PagedString } from "../../../storage/store/collections/paged-string.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Footprint, KeySet } from "../pipeline/footprint.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import { UNKNOWN_COMMAND } from "../stand-in-commands.ts";
import type { ByteTransaction } from "./byte-transaction.ts";

const REPLY_BYTES_MAX = 32 * 1024;

export interface RingOwner {
  readonly queue: Pick<RequestQueue, "noteAnswerSize" | "turnTimeMs">;
  /** The oldest request has its reply. */
  onHeadSettled(): void;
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
  readonly #ring: RequestRing;
  entry: CommandEntry = UNKNOWN_COMMAND;
  form: ReplyForm = plainForm;
  /** Set if the slot stands for all requests from MULTI to EXEC. Its entry is then that of EXEC. */
  transaction: ByteTransaction | null = null;
  /** Whether the request goes through the log. */
  writes = false;
  /** The shard of a local read that follows a write, and otherwise null. @see Request.followsWrite */
  followsWriteOn: ShardId | null = null;
  /** The request as it was received lies at `offset` of `source`. */
  source = "";
  offset = 0;
  /** Monotonic time of arrival, and of the reply if it had to wait for earlier ones; else 0. */
  startedMs = 0;
  answeredMs = 0;
  /** The hashes of its keys. A write may leave them out unless its connection reads locally. */
  keyHashes: readonly number[] = [];
  isSettled = false;
  value: Reply = null;
  /** The size of the reply if it was copied to the output instead of being kept in `value`; otherwise 0. */
  copiedBytes = 0;
  /** Set by a hand-over, after which the slot only passes its outcome on. */
  successor: ReplySink | null = null;

  constructor(ring: RequestRing) {
    this.#ring = ring;
  }

  /** The arguments of the request, or of the EXEC of a transaction. Each use decodes them. */
  get sent(): readonly string[] {
    return argumentsAt(this.source, this.offset + (this.transaction?.execOffset ?? 0));
  }

  /** Whether the queue must check the order of this read and later ones. @see RequestRing.wasOvertaken */
  get #mayBeLate(): boolean {
    return this.keyHashes.length > 1 && !this.writes && this.#ring.wasOvertaken(this);
  }

  copyFrom(source: StringSource, shard: ShardId): boolean {
    if (this.successor !== null || this.entry.bytes?.readsStrings !== true || this.#mayBeLate) return false;
    this.copiedBytes = this.#ring.owner.copyReply(this, source, shard);
    return this.copiedBytes > 0;
  }

  reply(value: Reply): void {
    if (this.successor === null && this.copiedBytes === 0 && (this.#mayBeLate || !isSmallValue(value)))
      this.#ring.handOver();
    if (this.successor === null) this.#ring.settle(this, value);
    else this.successor.reply(value);
  }

  fail(error: CremaError): void {
    if (this.successor === null) this.#ring.handOver();
    this.successor?.fail(error);
  }

  onLateRead(): void {
    if (this.successor === null) this.#ring.handOver();
    this.successor?.onLateRead?.();
  }
}

export class RequestRing {
  size = 0;
  /** How many of its requests have no reply yet. */
  unsettled = 0;
  /** How many of its oldest requests have their replies in the output. */
  written = 0;
  /** How many of its requests are reads. */
  reads = 0;
  /** The footprint of all reads in the ring, with hashes in place of keys. */
  readonly readFootprint: Footprint<KeySet<number>> = { path: "read", sequence: null, keys: this };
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

  /** The slot that {@link push} will add. */
  get free(): RingSlot {
    if (this.size === this.#slots.length) this.#grow();
    return this.#at(this.size);
  }

  push(): void {
    this.unsettled++;
    if (!this.#at(this.size++).writes) this.reads++;
  }

  /** Removes the oldest request, whose reply has been written. */
  shift(): void {
    const slot = this.#at(0);
    if (!slot.writes) this.reads--;
    slot.isSettled = false;
    slot.value = null;
    slot.copiedBytes = 0;
    slot.source = "";
    this.#head = (this.#head + 1) & (this.#slots.length - 1);
    this.size--;
    this.written--;
  }

  /** Whether an unanswered read may concern the key with this hash. */
  includes(keyHash: number): boolean {
    for (let position = 0; position < this.size; position++) {
      const slot = this.#at(position);
      if (!slot.writes && !slot.isSettled && slot.keyHashes.includes(keyHash)) return true;
    }
    return false;
  }

  /** Whether one of these keys may have an unanswered write, or an unanswered read that follows a write. A local read would overtake it. */
  hasOrdered(keyHashes: readonly number[]): boolean {
    const slots = this.#slots;
    for (let position = 0; position < this.size; position++) {
      const slot = slots[(this.#head + position) & (slots.length - 1)] as RingSlot;
      if ((slot.writes || slot.followsWriteOn !== null) && !slot.isSettled && sharesKey(slot, keyHashes))
        return true;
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
      if (slot.isSettled && !slot.writes && sharesKey(slot, read.keyHashes)) return true;
    }
    return false;
  }

  settle(slot: RingSlot, value: Reply): void {
    slot.value = value;
    slot.isSettled = true;
    this.unsettled--;
    if (slot.copiedBytes > 0) this.written++;
    if (slot.followsWriteOn !== null) this.owner.raiseReadFloor(slot.followsWriteOn);
    this.owner.queue.noteAnswerSize(slot.copiedBytes || (typeof value === "number" ? 0 : replyBytes(value)));
    const isHead = slot === this.#at(0);
    slot.answeredMs = isHead ? 0 : this.owner.queue.turnTimeMs();
    if (isHead) this.owner.onHeadSettled();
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
    for (const slot of slots) slot.successor = this.owner.adopt(slot);
    for (const { successor, isSettled, value } of slots) if (isSettled) successor?.reply(value);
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

function sharesKey(slot: RingSlot, keyHashes: readonly number[]): boolean {
  for (const hash of keyHashes) if (slot.keyHashes.includes(hash)) return true;
  return false;
}

function isSmallValue(value: Reply): boolean {
  if (typeof value === "number") return true;
  return replyMemoryBytes(value) <= REPLY_BYTES_MAX && (typeof value !== "object" || isPlainValue(value));
}

/** Whether `value` contains neither an error nor a long string. A reference to a long string is an `ErrorReply`. */
function isPlainValue(value: Reply): boolean {
  if (!Array.isArray(value)) return !(value instanceof ErrorReply || value instanceof PagedString);
  for (const each of value)
    if (typeof each === "object" && each !== null && !isPlainValue(each)) return false;
  return true;
}
