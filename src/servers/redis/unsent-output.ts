/**
 * The encoded replies of one connection that its socket does not have yet. A socket copies the strings that it is given, so large replies wait
 * here, where they share their bytes with the store, and are passed on in slices as the client reads. A pooled buffer is released when the
 * socket has written its last slice.
 */
import type { OutputPiece } from "../../execution/resp/resp-writer.ts";
import { release } from "../../foundation/base/buffers/buffer-pool.ts";
import {
  type HeldReply,
  type TransitBudget,
  UNCLAIMED_BYTES_MAX,
} from "../../foundation/scheduler/transit-budget.ts";
import type { ClientSocket } from "./client-socket.ts";

/** The socket gets slices of this size, and no more while it has this much. */
const SLICE_BYTES = UNCLAIMED_BYTES_MAX;
/** The most that one connection gives to its socket in one turn of the event loop. */
const SENT_PER_TURN_MAX = 4 * 1024 * 1024;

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

export class UnsentOutput {
  bytes = 0;
  readonly #socket: ClientSocket;
  readonly #hold: (value: OutputPiece) => HeldReply<OutputPiece>;
  readonly #pieces: HeldReply<OutputPiece>[] = [];
  /** The number of bytes of the first piece that the socket has. */
  #offset = 0;

  /** `onTooSlow` closes the connection. */
  constructor(socket: ClientSocket, transit: TransitBudget, onTooSlow: () => void) {
    this.#socket = socket;
    this.#hold = (value) =>
      value.length > UNCLAIMED_BYTES_MAX ? holdValue(transit, value, onTooSlow) : { value, release: ignore };
  }

  /** Whether the socket takes more now. Otherwise it will emit `drain`. */
  get hasRoom(): boolean {
    return this.#socket.writableLength < SLICE_BYTES;
  }

  /** Appends `pieces`, and gives the socket what it takes in this turn. Returns the number of bytes given. */
  send(pieces: readonly OutputPiece[]): number {
    const [first] = pieces;
    const isSingle = this.bytes === 0 && pieces.length === 1 && typeof first === "string";
    if (isSingle && first.length <= SLICE_BYTES && this.hasRoom) {
      this.#socket.write(first, "latin1");
      return first.length;
    }
    for (const piece of pieces) {
      this.#pieces.push(this.#hold(piece));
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
    for (const piece of this.#pieces.splice(0)) piece.release();
    this.bytes = 0;
  }

  #sendSlice(): void {
    const { value } = this.#pieces[0] as HeldReply<OutputPiece>;
    const isPooled = value instanceof Uint8Array;
    const end = this.#offset + SLICE_BYTES;
    const slice = isPooled ? value.subarray(this.#offset, end) : value.slice(this.#offset, end);
    this.#offset += slice.length;
    this.bytes -= slice.length;
    const isLast = this.#offset === value.length;
    if (isLast) {
      this.#pieces.shift()?.release();
      this.#offset = 0;
    }
    this.#socket.write(slice, "latin1", isPooled && isLast ? () => release(value) : undefined);
  }
}

function ignore(): void {}
