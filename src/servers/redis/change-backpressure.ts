/** Backpressure for receivers of the change stream over HTTP and TCP. */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { watchReader } from "../../network/net/stalled-reader.ts";

/** A receiver that accepts no byte for this long is disconnected. It can resume from its position. */
const STALL_MS_MAX = 60_000;

/** Resolves when `receiver` drains, and rejects when `closed` aborts. With `slowsWriters`, a stalled receiver stays connected. */
export async function drained(
  receiver: Socket | ServerResponse,
  closed: AbortSignal,
  slowsWriters: boolean,
): Promise<void> {
  const cutOff = (): void =>
    void receiver.destroy(new Error(`the receiver read nothing for ${STALL_MS_MAX / 1_000} s`));
  const socket = "socket" in receiver ? receiver.socket : receiver;
  const timer = slowsWriters ? undefined : watchReader(socket, STALL_MS_MAX, cutOff);
  try {
    await once(receiver, "drain", { signal: closed });
  } finally {
    timer?.cancel();
  }
}
