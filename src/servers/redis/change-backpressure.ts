/** Backpressure for receivers of the change stream over HTTP and TCP. */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { watchReader } from "../../network/net/stalled-reader.ts";
import type { ExportFeed } from "../../streams/changes/change-feed.ts";

/** A receiver that accepts no byte for this long is disconnected. It can resume from its position. */
const STALL_MS_MAX = 60_000;
/** After this long, what waits for a receiver counts towards the node's bound. Each has its own copy, so a burst alone would exceed that. */
const SLOW_MS = 1_000;

/** Resolves when `receiver` drains, and rejects when `closed` aborts. With `slowsWriters`, a stalled receiver stays connected. */
export async function drained(
  receiver: Socket | ServerResponse,
  feed: ExportFeed,
  closed: AbortSignal,
  slowsWriters: boolean,
): Promise<void> {
  const cutOff = (reason: string): void => void receiver.destroy(new Error(reason));
  let release = (): void => {};
  const count = (): void => {
    release = feed.countUnread(receiver.writableLength, () =>
      cutOff("the receiver is the slowest, and the memory for unsent changes is used up"),
    );
  };
  const stalled = (): void => cutOff(`the receiver read nothing for ${STALL_MS_MAX / 1_000} s`);
  const socket = "socket" in receiver ? receiver.socket : receiver;
  const stallTimer = slowsWriters ? undefined : watchReader(socket, STALL_MS_MAX, stalled);
  const slowTimer = slowsWriters ? undefined : setTimeout(count, SLOW_MS);
  try {
    await once(receiver, "drain", { signal: closed });
  } finally {
    stallTimer?.cancel();
    clearTimeout(slowTimer);
    release();
  }
}
