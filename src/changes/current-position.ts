/** The position that a writer hands to a read replica, to read its own writes there. */
import { CremaError } from "../base/errors.ts";
import type { CallOptions } from "../contracts/call-options.ts";
import type { Clock } from "../ports/clock.ts";
import type { Changes } from "./stream/changes.ts";
import { formatPosition } from "./stream/position.ts";

/** A position that includes every write acknowledged before this call. Rejects with CREMA_TIMEOUT, or as `Changes.open` throws. */
export async function currentPosition(
  changes: Changes,
  clock: Clock,
  { timeoutMs, signal }: CallOptions & { readonly timeoutMs: number },
): Promise<string> {
  if (!(timeoutMs > 0)) throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
  // No prefix: the stream carries no records.
  const stream = changes.open({ from: "now", prefixes: [] });
  const abort = (): void => stream.close(new CremaError("CREMA_ABORTED", "the call was aborted"));
  const late = `some shard did not report its position within ${timeoutMs} ms`;
  const timer = clock.setTimer(timeoutMs, () =>
    stream.close(new CremaError("CREMA_TIMEOUT", late, { retryable: true })),
  );
  signal?.addEventListener("abort", abort);
  if (signal?.aborted) abort();
  try {
    return formatPosition(await stream.opened);
  } finally {
    timer.cancel();
    signal?.removeEventListener("abort", abort);
    stream.close();
  }
}
