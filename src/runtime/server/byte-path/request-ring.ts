/**
 * The requests of one connection that were sent on the byte path and are not answered yet, in order. Its slots are reused, so a request
 * allocates nothing.
 *
 * The ring handles only small replies that can be written at once. For anything else it hands all its requests over to the connection's
 * queue, which then knows them as running requests. So only one of the two holds requests at any time.
 */

import { plainForm, type ReplyForm } from "../../../execution/commands/replies/reply-forms.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ByteRequests } from "../../../requests/contracts/request-api.ts";
import { isReference } from "../../../storage/shard/long-strings/references.ts";
import { ErrorReply, type Reply, replyBytes, replyMemoryBytes } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Footprint, KeySet } from "../pipeline/footprint.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import type { Request } from "../request.ts";
import { UNKNOWN_COMMAND } from "../stand-in-commands.ts";

const REPLY_BYTES_MAX = 32 * 1024;

export interface RingOwner {
  readonly queue: Pick<RequestQueue, "noteAnswerSize" | "turnTimeMs">;
  /** The oldest request has its reply. */
  onHeadSettled(): void;
  /** Creates the request of `slot` and adds it to the queue as a running one. */
  adopt(slot: RingSlot): Request;
}

export class RingSlot implements ReplySink {
  readonly #ring: RequestRing;
  entry: CommandEntry = UNKNOWN_COMMAND;
  form: ReplyForm = plainForm;
  /** The request as it was received lies at `offset` of `source`. */
  source = "";
  offset = 0;
  /** Monotonic time of arrival, and of the reply if it had to wait for earlier ones; else 0. */
  startedMs = 0;
  answeredMs = 0;
  /** Equal for equal keys. */
  keyHash = 0;
  isSettled = false;
  value: Reply = null;
  /** Set by a hand-over, after which the slot only passes its outcome on. */
  request: Request | null = null;

  constructor(ring: RequestRing) {
    this.#ring = ring;
  }

  reply(value: Reply): void {
    if (this.request === null && !isSmallValue(value)) this.#ring.handOver();
    if (this.request === null) this.#ring.settle(this, value);
    else if (isReference(value)) fetchLongString(this.request, value);
    else this.request.reply(value);
  }

  fail(error: CremaError): void {
    if (this.request === null) this.#ring.handOver();
    this.request?.fail(error);
  }
}

export class RequestRing {
  size = 0;
  /** How many of its requests have no reply yet. */
  unsettled = 0;
  /** How many of its requests are reads. */
  reads = 0;
  /** Of all its reads, with hashes for keys. */
  readonly readFootprint: Footprint<KeySet<number>> = { path: "read", sequence: null, keys: this };
  readonly #owner: RingOwner;
  /** Its length is 0 or a power of two. */
  #slots: RingSlot[] = [];
  #head = 0;

  constructor(owner: RingOwner) {
    this.#owner = owner;
  }

  /** The oldest request; null if there is none. */
  get first(): RingSlot | null {
    return this.size === 0 ? null : this.#at(0);
  }

  /** The slot that {@link push} will add. */
  get free(): RingSlot {
    if (this.size === this.#slots.length) this.#grow();
    return this.#at(this.size);
  }

  push(): void {
    this.unsettled++;
    if (!this.#at(this.size++).entry.writes) this.reads++;
  }

  /** Removes the oldest request, whose reply has been written. */
  shift(): void {
    const slot = this.#at(0);
    if (!slot.entry.writes) this.reads--;
    slot.isSettled = false;
    slot.value = null;
    slot.source = "";
    this.#head = (this.#head + 1) & (this.#slots.length - 1);
    this.size--;
  }

  /** Whether an unanswered read may concern the key with this hash. */
  includes(keyHash: number): boolean {
    for (let position = 0; position < this.size; position++) {
      const slot = this.#at(position);
      if (slot.keyHash === keyHash && !slot.entry.writes && !slot.isSettled) return true;
    }
    return false;
  }

  settle(slot: RingSlot, value: Reply): void {
    slot.value = value;
    slot.isSettled = true;
    this.unsettled--;
    this.#owner.queue.noteAnswerSize(typeof value === "number" ? 0 : replyBytes(value));
    const isHead = slot === this.#at(0);
    slot.answeredMs = isHead ? 0 : this.#owner.queue.turnTimeMs();
    if (isHead) this.#owner.onHeadSettled();
  }

  /** Moves all requests to the queue. */
  handOver(): void {
    if (this.size === 0) return;
    const slots = Array.from({ length: this.size }, (_, position) => this.#at(position));
    this.#slots = [];
    this.#head = 0;
    this.size = 0;
    this.unsettled = 0;
    this.reads = 0;
    for (const slot of slots) slot.request = this.#owner.adopt(slot);
    for (const { request, isSettled, value, answeredMs } of slots) {
      if (!isSettled || request === null) continue;
      request.answeredMs = answeredMs;
      request.reply(value);
    }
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

function fetchLongString(request: Request, reference: Reply): void {
  const requests = request.client.services.shardApi.byBytes as ByteRequests;
  requests.complete(reference, request.timeoutMs, request, () => request.repeat());
}

function isSmallValue(value: Reply): boolean {
  if (typeof value === "number") return true;
  return !(value instanceof ErrorReply) && replyMemoryBytes(value) <= REPLY_BYTES_MAX;
}
