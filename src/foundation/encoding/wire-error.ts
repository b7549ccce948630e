/**
 * The error that all decoders of this room throw: the received bytes do not follow the protocol. It concerns
 * the sender and the link, never the state of this node, and the link is closed.
 */

/** Bytes from outside that do not decode. `offset` is where reading stopped, in bytes from the start of the input. */
export class WireError extends Error {
  override readonly name = "WireError";
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(`${message} at byte ${offset}`);
    this.offset = offset;
  }
}
