/** The socket interface of a Redis connection. A `net.Socket` provides it, and so does the simulator. */
import type { Socket } from "node:net";

/** The subset of `net.Socket` that a connection uses, with the same semantics. */
export interface ClientSocket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
  readonly writableLength: number;
  /** A write that fails emits `unwritable`, and leaves the socket open for reading. @see keepReadingAfterFailedWrite */
  on(event: "drain" | "end" | "unwritable" | "error" | "close", listener: (error?: unknown) => void): void;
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

type WriteCallback = (error?: Error | null) => void;

/**
 * Makes `socket` emit `unwritable` when a write fails. Node.js would destroy it, and with it the requests that the operating system has
 * received from a client that has exited. The socket closes when reading reaches their end.
 */
export function keepReadingAfterFailedWrite(socket: Socket): Socket {
  const { _write: write, _writev: writev } = socket;
  // A stream has one write in progress at a time.
  let onWritten: WriteCallback;
  const afterWrite: WriteCallback = (error) => {
    if (error) process.nextTick(() => socket.emit("unwritable"));
    onWritten();
  };
  socket._write = (chunk, encoding, callback) => {
    onWritten = callback;
    write.call(socket, chunk, encoding, afterWrite);
  };
  if (writev)
    socket._writev = (chunks, callback) => {
      onWritten = callback;
      writev.call(socket, chunks, afterWrite);
    };
  return socket;
}
