/** A connection that is dialled at a second address if the first fails or is slow to open. Whichever opens first is used. */
import type { Address } from "../../foundation/base/address.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { Connection } from "./network.ts";

/**
 * The second address is dialled after this time. A router without hairpin NAT often drops the packets, so the first attempt may
 * never fail in time.
 */
const FALLBACK_AFTER_MS = 250;

export class FallbackConnection implements Connection {
  onOpen: () => void = () => {};
  onData: (bytes: Uint8Array) => void = () => {};
  onDrain: () => void = () => {};
  onClose: (error: Error | null) => void = () => {};
  readonly #timer: Timer;
  /** The attempts that have not closed. Once one has opened, it is the only one left. */
  readonly #attempts = new Set<Connection>();
  #current: Connection;
  /** Dials the second address. It is null once that has happened or is no longer needed. */
  #fallback: (() => Connection) | null;

  constructor(clock: Clock, first: Connection, fallback: () => Connection) {
    this.#current = first;
    this.#fallback = fallback;
    this.#timer = clock.setTimer(FALLBACK_AFTER_MS, () => this.#dialFallback());
    this.#follow(first);
  }

  get remote(): Address {
    return this.#current.remote;
  }

  get isLocal(): boolean {
    return this.#current.isLocal;
  }

  get bufferedBytes(): number {
    return this.#current.bufferedBytes;
  }

  /** Writes to the chosen connection. It must not be called before `onOpen`. */
  write(bytes: Uint8Array): boolean {
    return this.#current.write(bytes);
  }

  end(): void {
    this.#cancelFallback();
    for (const attempt of [...this.#attempts]) attempt.end();
  }

  destroy(): void {
    this.#cancelFallback();
    for (const attempt of [...this.#attempts]) attempt.destroy();
  }

  #follow(attempt: Connection): void {
    this.#attempts.add(attempt);
    attempt.onOpen = () => this.#choose(attempt);
    attempt.onData = (bytes) => this.onData(bytes);
    attempt.onDrain = () => this.onDrain();
    attempt.onClose = (error) => {
      if (!this.#attempts.delete(attempt)) return;
      this.#dialFallback();
      if (this.#attempts.size === 0) this.onClose(error);
    };
  }

  #choose(opened: Connection): void {
    this.#cancelFallback();
    this.#current = opened;
    for (const attempt of [...this.#attempts]) {
      if (attempt === opened) continue;
      this.#attempts.delete(attempt);
      attempt.destroy();
    }
    this.onOpen();
  }

  #dialFallback(): void {
    const dial = this.#fallback;
    this.#cancelFallback();
    if (dial !== null) this.#follow(dial());
  }

  #cancelFallback(): void {
    this.#fallback = null;
    this.#timer.cancel();
  }
}
