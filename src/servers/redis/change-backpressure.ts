/** Backpressure for receivers of the change stream over HTTP and TCP. */
import { once } from "node:events";
import type { Writable } from "node:stream";

/** A receiver that accepts no batch for this long is disconnected. It can resume from its position. */
const STALL_MS_MAX = 60_000;

/** Resolves when `receiver` drains, and rejects when `closed` aborts. With `slowsWriters`, a stalled receiver stays connected. */
export async function drained(receiver: Writable, closed: AbortSignal, slowsWriters: boolean): Promise<void> {
  const cutOff = (): void =>
    void receiver.destroy(new Error(`the receiver read too little for ${STALL_MS_MAX / 1_000} s`));
  const timer = slowsWriters ? undefined : setTimeout(cutOff, STALL_MS_MAX);
  try {
    await once(receiver, "drain", { signal: closed });
  } finally {
    clearTimeout(timer);
  }
}
