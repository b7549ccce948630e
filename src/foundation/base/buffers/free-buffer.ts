/**
 * Frees the memory of a buffer at once. Otherwise V8 frees it with the collection that finds it unreachable, which for a buffer that has lived for
 * a while is a full one, and may be minutes away.
 */

interface ClosedPort {
  postMessage(message: null, transfer: readonly ArrayBufferLike[]): void;
  close(): void;
}

/** This global is used only to detach buffers, so pure modules may depend on it. */
declare const MessageChannel: new () => { readonly port1: ClosedPort };

/** `ArrayBuffer.prototype.transfer` exists in Node.js 21 and newer. */
const { transfer } = ArrayBuffer.prototype as { transfer?(this: ArrayBufferLike, bytes: number): unknown };

/** A temporary buffer of this size is worth freeing. Smaller ones are left to the collector. */
export const FREED_BYTES_MIN = 256 * 1024;

let closedPort: ClosedPort | null = null;

/** Detaches `buffer`, which the caller must own whole. All its views become empty. */
export function freeBuffer(buffer: ArrayBufferLike): void {
  if (buffer.byteLength === 0) return;
  if (transfer !== undefined) {
    transfer.call(buffer, 0);
    return;
  }
  if (closedPort === null) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  // A closed port takes the buffer, and drops the message.
  closedPort.postMessage(null, [buffer]);
}
