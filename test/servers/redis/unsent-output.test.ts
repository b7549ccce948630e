/** The output of a connection whose client reads slowly. */
// @tier unit
import { expect, test } from "vitest";
import { pooledCopyOf } from "../../../src/foundation/base/buffers/buffer-pool.ts";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { UnsentOutput } from "../../../src/servers/redis/unsent-output.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

/** A socket that reads what it was given only when its client does. */
class StalledSocket {
  writableLength = 0;
  received = "";
  #writes = [];

  write(data, _encoding, onWritten) {
    this.#writes.push({ data, onWritten });
    this.writableLength += data.length;
  }

  cork() {}
  uncork() {}

  drain() {
    for (const { data, onWritten } of this.#writes.splice(0)) {
      this.received += Buffer.from(data).toString("latin1");
      onWritten?.();
    }
    this.writableLength = 0;
  }
}

test.for([20_000, 600_000])(
  "a pooled value of %i bytes is released when the socket has written all of it",
  (length) => {
    const text = "0123456789".repeat(length / 10);
    const value = pooledCopyOf(Buffer.from(text));
    const socket = new StalledSocket();
    const transit = new TransitBudget(new VirtualClock());
    const freeBytes = transit.freeReplyBytes;
    const output = new UnsentOutput(socket, transit, () => {});
    output.send([`$${length}\r\n`, value, "\r\n"]);
    while (socket.writableLength > 0) {
      socket.drain();
      output.send([]);
    }
    expect(socket.received === `$${length}\r\n${text}\r\n`).toBe(true);
    expect(transit.freeReplyBytes).toBe(freeBytes);
    // Tests overwrite a buffer at its last release.
    expect(new Set(value).size).toBe(1);
  },
);
