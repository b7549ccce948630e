/**
 * Which datagrams have been heard already: somebody who records one and sends it again is not listened to. Each sender counts, so a window
 * behind its highest number is enough, and what comes later than that is lost, as datagrams are.
 */

/** Datagrams of one sender that may overtake each other. */
const WINDOW = 256;
/** More than the members of a cluster and those that they replace. The longest silent are forgotten. */
const SENDERS_MAX = 8_192;
const PREFIX_BYTES = 8;

interface Sender {
  highest: number;
  /** By number modulo {@link WINDOW}: whether that one was heard. */
  readonly heard: Uint8Array;
}

export class SeenNonces {
  readonly #senders = new Map<string, Sender>();

  /** Whether the datagram with this nonce, of 12 bytes, is new; it is not the next time. */
  take(nonce: Buffer): boolean {
    // The rest counts up to four billion, and then the sender is taken for another one.
    const id = nonce.toString("latin1", 0, PREFIX_BYTES);
    const number = nonce.readUInt32BE(PREFIX_BYTES);
    const sender = this.#senders.get(id);
    if (sender === undefined) {
      this.#remember(id, number);
      return true;
    }
    if (number > sender.highest) {
      for (let passed = Math.max(sender.highest + 1, number - WINDOW + 1); passed < number; passed++)
        sender.heard[passed % WINDOW] = 0;
      sender.highest = number;
    } else if (number <= sender.highest - WINDOW || sender.heard[number % WINDOW] === 1) return false;
    sender.heard[number % WINDOW] = 1;
    // Behind all others now.
    this.#senders.delete(id);
    this.#senders.set(id, sender);
    return true;
  }

  #remember(id: string, number: number): void {
    const heard = new Uint8Array(WINDOW);
    heard[number % WINDOW] = 1;
    this.#senders.set(id, { highest: number, heard });
    for (const longest of this.#senders.keys()) {
      if (this.#senders.size <= SENDERS_MAX) return;
      this.#senders.delete(longest);
    }
  }
}
