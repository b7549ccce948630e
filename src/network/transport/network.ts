/**
 * The network ports: UDP datagrams, TCP streams and DNS. `net/` implements them for production and `sim/`
 * virtually.
 */
// @public
import type { Address } from "../../foundation/base/address.ts";

/** Unreliable, unordered messages of at most ~1,400 bytes. */
export interface Datagrams {
  /** The address bound, with the real port. */
  readonly local: Address;
  /** Sends a datagram without confirmation. A failure to send is counted by the adapter and looks like loss. */
  send(to: Address, bytes: Uint8Array): void;
  /** Receives each datagram. It must be set once, before the first message can arrive. `bytes` belongs to the receiver. */
  onMessage: (from: Address, bytes: Uint8Array) => void;
  close(): Promise<void>;
}

/** One reliable, ordered byte stream. Callbacks are set by the owner right after it gets the connection. */
export interface Connection {
  readonly remote: Address;
  /** Whether the other end is a process of this machine, so a loopback address means the same to both. */
  readonly isLocal: boolean;
  /** True if the peer does not use the cluster's secret. Such a peer may be sent that refusal, and nothing else. */
  readonly lacksSecret?: boolean;
  /** True if the connection is encrypted but unauthenticated, so that the peer must log in as a user. Valid once data arrives. */
  readonly needsLogin?: boolean;
  /**
   * Queues `bytes` for sending, unless the connection is closed. Returns true if the network has taken all of them, so that the caller may
   * reuse the buffer. Otherwise the buffer must not be changed while its bytes count in {@link bufferedBytes}.
   */
  write(bytes: Uint8Array): boolean;
  /** As {@link write} for each of `pieces`, with one system call. */
  writeAll?(pieces: readonly Uint8Array[]): void;
  /** Bytes accepted by `write` and not yet handed to the network. */
  readonly bufferedBytes: number;
  /** Called for an outgoing connection once it is usable. Never called for an incoming one. */
  onOpen: () => void;
  /** Receives incoming data. `bytes` may be a view of a reused or shared buffer: copy what must outlive the call. */
  onData: (bytes: Uint8Array) => void;
  /** Called when `bufferedBytes` falls back to zero, and after any write of more than 512 bytes that has left at once. */
  onDrain: () => void;
  /** Called exactly once, whichever side has closed. `error` is null after an orderly close. */
  onClose: (error: Error | null) => void;
  /** Stops or resumes reading. A connection without this method always reads. */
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
  /** Receives each incoming connection. It must be set once, before the first connection can arrive. */
  onConnection: (connection: Connection) => void;
  close(): Promise<void>;
}

/** Resolves configured seeds, which may be names, to addresses. It is called again for every attempt. */
export interface Resolver {
  /** Returns all addresses behind `seed` (A, AAAA, SRV), or an empty list if the name does not resolve now. */
  resolve(seed: Address): Promise<readonly Address[]>;
}
