/**
 * One buffer for what many sockets receive.
 *
 * A socket of Node.js makes room for 64 KiB each time it reads, keeps as much of it as came, and hands that through a stream. To a request that comes alone this is a
 * tenth of all it costs (docs/decisions/0004). A socket that is made with `onread` reads into a buffer of its owner instead; but a server makes its sockets itself and
 * has no such option. So what it accepts gives its handle to a socket made here. `_handle` and `handle` are no documented interfaces: where Node.js does
 * not have them as expected, the socket stays what it is and is read as a stream. So is one that is encrypted, for it has to decrypt first.
 */
// @public
import { Buffer } from "node:buffer";
import { type OnReadOpts, Socket } from "node:net";
import { TLSSocket } from "node:tls";

/** As much as Node.js asks the system for at once. */
const BUFFER_BYTES = 64 * 1024;

/** Hears what came. `chunk` is valid during the call only: the next read, of whichever socket, writes over it. */
export type ChunkHandler = (chunk: Buffer) => void;

export class SharedInput {
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  /** The beginning of the buffer. Requests that look alike are equally long, and see the same view. */
  #view = this.#buffer;

  /**
   * Begins to read `accepted`, a socket of a server that holds nothing unread or unsent. Answers the socket that is to be used from now on; it
   * emits all events but `data`.
   */
  read(accepted: Socket, onChunk: ChunkHandler): Socket {
    const successor = accepted instanceof TLSSocket ? null : moveHandle(accepted, this.reading(onChunk));
    return (successor ?? accepted.on("data", onChunk)).resume();
  }

  /** The option `onread`, for a socket that dials. */
  reading(onChunk: ChunkHandler): OnReadOpts {
    return {
      buffer: this.#buffer,
      callback: (bytes) => {
        if (bytes !== this.#view.length) this.#view = this.#buffer.subarray(0, bytes);
        onChunk(this.#view);
        return true;
      },
    };
  }
}

/** A socket's connection to the event loop, as far as it is looked at here. */
interface Handle {
  readonly useUserBuffer?: unknown;
}

type SocketWithHandle = Socket & { _handle?: Handle | null };

/**
 * Moves the handle of `socket` to a new socket that reads by `onread`. The old one ends without closing it: its server counts it no more.
 * Returns null, and leaves `socket` as it is, when the runtime has no such handle or does not adopt it.
 */
function moveHandle(socket: SocketWithHandle, onread: OnReadOpts): Socket | null {
  const handle = socket._handle;
  if (typeof handle?.useUserBuffer !== "function") return null;
  const options = { handle: handle as never, allowHalfOpen: socket.allowHalfOpen, onread };
  const successor: SocketWithHandle = new Socket(options);
  if (successor._handle !== handle) return null;
  socket._handle = null;
  socket.destroy();
  return successor;
}
