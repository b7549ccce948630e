/**
 * The reserved consumers of a group, which own the pending entries that no worker has. All state of a queue is therefore that of a Redis stream.
 * @see docs/decisions/0085-job-queues.md
 */
import type { Stream } from "../../store/collections/stream.ts";

/** The internal blocking command `await-jobs key group dueBelowMs`. */
export const AWAIT_JOBS = "await-jobs";
/** The owner of the jobs that have used up their deliveries. */
export const DEAD_CONSUMER = "crema:dead";
/** The start of the names of the consumers whose jobs are due at a time. The names sort by that time. */
export const DUE_PREFIX = "crema:due:";
/** A name that sorts behind all names with {@link DUE_PREFIX}. */
export const AFTER_DUE = "crema:due;";
export const DUE_MS_MAX = 999_999_999_999_999;

const DIGITS = String(DUE_MS_MAX).length;

/** Why a job waits: its worker has vanished, it has failed, or its worker has handed it back. */
export type DueReason = "lost" | "failed" | "unused";

export function dueConsumer(dueMs: number, reason: DueReason): string {
  return `${DUE_PREFIX}${String(Math.min(dueMs, DUE_MS_MAX)).padStart(DIGITS, "0")}:${reason}`;
}

/** Returns when the jobs of a consumer with {@link DUE_PREFIX} are due. A malformed name is due at once. */
export function dueMsOf(consumer: string): number {
  const digits = consumer.slice(DUE_PREFIX.length, DUE_PREFIX.length + DIGITS);
  return /^\d+$/.test(digits) ? Number(digits) : 0;
}

export function isReservedConsumer(name: string): boolean {
  return name === DEAD_CONSUMER || name.startsWith(DUE_PREFIX);
}

/** Returns the first consumer with {@link DUE_PREFIX} whose name is at least `from`. */
export function firstDueConsumer({ groups }: Stream, group: string, from = DUE_PREFIX): string | undefined {
  const name = groups.consumerFrom(group, from)?.name;
  return name?.startsWith(DUE_PREFIX) ? name : undefined;
}
