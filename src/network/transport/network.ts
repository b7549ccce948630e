/**
 * The network ports: UDP datagrams, TCP streams and DNS. `net/` implements them for production and `sim/`
 * virtually.
 */
import type { Address } from "../../foundation/base/address.ts";

/** Unreliable, unordered messages of at most ~1,400 bytes. */
export interface Datagrams {
  /** The address bound, with the real port. */
  readonly local: Address;
  /** Fire and forget. A failure to send is counted by the adapter and looks like loss. */
  send(to: Address, bytes: Uint8Array): void;
  /** Set once, before the first message can arrive. `bytes` belongs to the receiver. */
  onMessage: (from: Address, bytes: Uint8Array) => void;
  close(): Promise<void>;
}

/** One reliable, ordered byte stream. Callbacks are set by the owner right after it gets the connection. */
export interface Connection {
  readonly remote: Address;
  /** The other end is a process of this machine, so a loopback address means the same to both. */
  readonly isLocal: boolean;
  /** The other end knows nothing of the secret that this cluster has: it may be told so, and nothing else. Left out: it may go on. */
  readonly isStranger?: boolean;
  /** The connection is encrypted, but the other end has proved nothing: it must log in as a user. Valid once data arrives. */
  readonly needsLogin?: boolean;
  /**
   * Queues `bytes` for sending. No effect once closed. True: the network has taken all of them, and the caller may fill them with
   * something else; otherwise nobody may change them any more.
   */
  write(bytes: Uint8Array): boolean;
  /** Bytes accepted by `write` and not yet handed to the network. */
  readonly bufferedBytes: number;
  /** Called for an outgoing connection once it is usable. Never called for an incoming one. */
  onOpen: () => void;
  /** `bytes` may be a view of a reused or shared buffer: copy what must outlive the call. */
  onData: (bytes: Uint8Array) => void;
  /** `bufferedBytes` fell to zero after having been above it. */
  onDrain: () => void;
  /** Called exactly once, whoever closed; `error` tells why when it was not in order. */
  onClose: (error: Error | null) => void;
  /** Stops or resumes reading. Left out: the connection always reads. */
  setReading?(isReading: boolean): void;
  /** Sends what is buffered, then closes. Idempotent. */
  end(): void;
  /** Closes at once, dropping what is buffered. Idempotent. */
  destroy(): void;
}

export interface Streams {
  /** The address bound, with the real port. */
  readonly local: Address;
  /** Dials `to`; the connection reports `onOpen`, or `onClose` with the reason. Never throws. */
  connect(to: Address, timeoutMs: number): Connection;
  /** Set once, before the first connection can arrive. */
  onConnection: (connection: Connection) => void;
  close(): Promise<void>;
}

/** Resolves configured seeds, which may be names, to addresses. Asked again for every attempt. */
export interface Resolver {
  /** All addresses behind `seed` (A, AAAA, SRV); an empty list when the name does not resolve now. */
  resolve(seed: Address): Promise<readonly Address[]>;
}
