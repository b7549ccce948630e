/**
 * The encoded replies of one connection that its socket does not have yet. A socket copies the strings that it is given, so large replies wait
 * here, where they share their bytes with the store, and are passed on in slices as the client reads. A pooled buffer is released when the
 * socket has written its last slice. Output with messages is shared with the other subscribers, and counts in the connection's backlog.
 */
import type { OutputPiece } from "../../execution/resp/resp-writer.ts";
import { BoundedQueue } from "../../foundation/base/bounded-queue.ts";
import { release } from "../../foundation/base/buffers/buffer-pool.ts";
import type { Backlog, Parcel } from "../../foundation/scheduler/backlogs.ts";
import {
  type HeldReply,
  type TransitBudget,
  UNCLAIMED_BYTES_MAX,
} from "../../foundation/scheduler/transit-budget.ts";
import type { ClientSocket } from "./client-socket.ts";
import { SHARED_BYTES_MIN, sharedTextOf, shareText } from "./messages/shared-texts.ts";

/** The socket gets slices of this size, and no more while it has this much. */
const SLICE_BYTES = UNCLAIMED_BYTES_MAX;
/** The most that one connection gives to its socket in one turn of the event loop. */
const SENT_PER_TURN_MAX = 4 * 1024 * 1024;
/** A longer piece is a stored value, and not joined messages. */
const JOINED_BYTES_MAX = 1024 * 1024 + SHARED_BYTES_MIN;

/** Counts a large value as a reply in transit, until it is released. */
export function holdValue<Value extends OutputPiece>(
  transit: TransitBudget,
  value: Value,
  onTooSlow: () => void,
): HeldReply<Value> {
  return transit.holdReply(value, identityOf(value), value.length, onTooSlow);
}

/** Returns what all replies with the same memory have in common. */
function identityOf(value: OutputPiece): object | string {
  if (typeof value === "string") return value;
  return value instanceof Uint8Array ? value.buffer : value.identity;
}

interface Piece extends HeldReply<OutputPiece> {
  /** Is called when the socket no longer reads the piece. */
  readonly onWritten?: () => void;
}

export class UnsentOutput {
  bytes = 0;
  readonly backlog: Backlog;
  readonly #socket: ClientSocket;
  readonly #transit: TransitBudget;
  readonly #onTooSlow: () => void;
  readonly #pieces = new BoundedQueue<Piece>(Number.POSITIVE_INFINITY);
  /** The shared pieces that wait here or in the socket, oldest first. */
  readonly #parcels = new BoundedQueue<Parcel>(Number.POSITIVE_INFINITY);
  /** The number of bytes of the first piece that the socket has. */
  #offset = 0;
  readonly #removeParcel = (): void => {
    const parcel = this.#parcels.shift();
    if (parcel !== undefined) this.backlog.remove(parcel);
  };

  /** `onTooSlow` closes the connection. */
  constructor(socket: ClientSocket, transit: TransitBudget, onTooSlow: () => void) {
    this.#socket = socket;
    this.#transit = transit;
    this.#onTooSlow = onTooSlow;
    this.backlog = transit.unsent.open(onTooSlow);
  }

  /** Whether the socket takes more now. Otherwise it will emit `drain`. */
  get hasRoom(): boolean {
    return this.#socket.writableLength < SLICE_BYTES;
  }

  /** Appends `pieces`, and gives the socket what it takes in this turn. Returns the number of bytes given. */
  send(pieces: readonly OutputPiece[], haveMessages = false): number {
    const [first] = pieces;
    const isSingle = this.bytes === 0 && pieces.length === 1 && typeof first === "string";
    const copiedBytesMax = haveMessages ? SHARED_BYTES_MIN - this.#socket.writableLength : SLICE_BYTES;
    if (isSingle && first.length <= copiedBytesMax && this.hasRoom) {
      this.#socket.write(first, "latin1");
      return first.length;
    }
    for (const [position, piece] of pieces.entries()) {
      this.#pieces.push((haveMessages ? this.#share(piece, position) : null) ?? this.#hold(piece));
      this.bytes += piece.length;
    }
    const before = this.bytes;
    while (this.bytes > 0 && this.hasRoom && before - this.bytes < SENT_PER_TURN_MAX) {
      // A value and the short pieces around it leave in one system call.
      this.#socket.cork();
      while (this.bytes > 0 && this.hasRoom) this.#sendSlice();
      this.#socket.uncork();
    }
    return before - this.bytes;
  }

  /** Drops all that is left, because the connection has closed. Pooled buffers are left to the garbage collector. */
  clear(): void {
    while (this.#pieces.size > 0) this.#pieces.shift()?.release();
    while (this.#parcels.size > 0) this.#removeParcel();
    this.backlog.setOwn(0);
    this.bytes = 0;
    this.#offset = 0;
  }

  /** Returns null if `piece` is the value of a reply. */
  #share(piece: OutputPiece, position: number): Piece | null {
    const isJoined = typeof piece === "string" && piece.length <= JOINED_BYTES_MAX;
    const shared = isJoined ? shareText(piece, position) : piece instanceof Uint8Array && sharedTextOf(piece);
    if (!shared) return null;
    this.#parcels.push(shared);
    this.backlog.add(shared);
    return { value: shared.buffer, release: ignore, onWritten: this.#removeParcel };
  }

  #hold(value: OutputPiece): Piece {
    const { length } = value;
    if (length > UNCLAIMED_BYTES_MAX) return holdValue(this.#transit, value, this.#onTooSlow);
    this.#transit.smallReplyBytes += length;
    return {
      value,
      release: () => {
        this.#transit.smallReplyBytes -= length;
      },
    };
  }

  #sendSlice(): void {
    const { value, onWritten } = this.#pieces.at(0) as Piece;
    const isBytes = value instanceof Uint8Array;
    const end = this.#offset + SLICE_BYTES;
    const slice = isBytes ? value.subarray(this.#offset, end) : value.slice(this.#offset, end);
    this.#offset += slice.length;
    this.bytes -= slice.length;
    const isLast = this.#offset === value.length;
    if (isLast) {
      this.#pieces.shift()?.release();
      this.#offset = 0;
    }
    this.#socket.write(
      slice,
      "latin1",
      isBytes && isLast ? (onWritten ?? (() => release(value))) : undefined,
    );
  }
}

function ignore(): void {}
