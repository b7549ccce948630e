/** Looks at the first TLS record of a connection without consuming it. */
import type { Socket } from "node:net";

const HEADER_BYTES = 5;
/** @see RFC 8446 §5.1 */
const RECORD_BYTES_MAX = HEADER_BYTES + 2 ** 14;

/** Calls `done` once the record is complete, unless the socket closes first. The owner of the socket limits the time. */
export function peekFirstRecord(socket: Socket, done: (record: Buffer) => void): void {
  let arrived = Buffer.alloc(0);
  const read = (): void => {
    for (let chunk = socket.read(); chunk !== null; chunk = socket.read())
      arrived = Buffer.concat([arrived, chunk]);
    if (arrived.length < HEADER_BYTES) return;
    const end = Math.min(HEADER_BYTES + arrived.readUInt16BE(3), RECORD_BYTES_MAX);
    if (arrived.length < end) return;
    socket.off("readable", read);
    socket.unshift(arrived);
    done(arrived.subarray(0, end));
  };
  socket.on("readable", read);
  read();
}
