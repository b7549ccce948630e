/**
 * Outgoing messages. Some may leave at once. Others promise that something is durable ("I hold these
 * entries", "I voted for you") and wait here for the receipt of the write that covers them.
 */
import type { RaftMessage } from "./messages.ts";

/** Not frozen, @see raft.ts. */
const NOTHING: readonly RaftMessage[] = [];

/** Invariant: held messages leave in the order in which they were written, and receipts rise along the queue. */
export class Outbox {
  #open: RaftMessage[] = [];
  #held: RaftMessage[] = [];
  #heldReceipts: number[] = [];

  /** Whether a message may leave now. */
  get hasOpen(): boolean {
    return this.#open.length > 0;
  }

  /** Whether a message that was not taken yet may carry entries. */
  get hasEntries(): boolean {
    return this.#open.some(({ type }) => type === "append-request");
  }

  send(message: RaftMessage): void {
    // Mostly there is one: an array that grows would take room for seventeen.
    if (this.#open.length === 0) this.#open = [message];
    else this.#open.push(message);
  }

  /** Holds `message` until `receipt` is confirmed; 0 means that everything it promises is durable already. */
  hold(message: RaftMessage, receipt: number): void {
    if (receipt === 0) {
      this.send(message);
      return;
    }
    this.#held.push(message);
    this.#heldReceipts.push(receipt);
  }

  /** Everything up to `receipt` is durable. */
  release(receipt: number): void {
    while (this.#held.length > 0 && (this.#heldReceipts[0] as number) <= receipt) {
      this.send(this.#held.shift() as RaftMessage);
      this.#heldReceipts.shift();
    }
  }

  /** Returns the messages that may leave; the array belongs to the caller. */
  take(): readonly RaftMessage[] {
    if (this.#open.length === 0) return NOTHING;
    const taken = this.#open;
    this.#open = [];
    return taken;
  }
}
