/** The socket interface of a Redis connection. A `net.Socket` provides it, and so does the simulator. */

/** The subset of `net.Socket` that a connection uses, with the same semantics. */
export interface ClientSocket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
  readonly writableLength: number;
  on(event: "drain" | "end" | "error" | "close", listener: (error?: unknown) => void): void;
  /** `onWritten` is called when the socket no longer reads `data`. */
  write(data: string | Uint8Array, encoding: "latin1", onWritten?: () => void): void;
  cork(): void;
  uncork(): void;
  pause(): void;
  resume(): void;
  end(): void;
  destroy(): void;
}

/** Starts to read an accepted socket, and returns it. A chunk is valid only during the call of `onChunk`. */
export type SocketOpener = (onChunk: (chunk: Buffer) => void) => ClientSocket;
