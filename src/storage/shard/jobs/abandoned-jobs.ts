/** Finds the jobs whose workers have vanished, and makes them due. The constants decide results, so they must not change. */
import { idText, parseId } from "../../store/collections/stream-id.ts";
import type { GroupCalls } from "./group-calls.ts";
import { JOBS_AT_ONCE_MAX, type JobTake, type Outlook, type ScanCursor } from "./group-work.ts";
import { AFTER_DUE, DEAD_CONSUMER, DUE_PREFIX, dueConsumer } from "./job-consumers.ts";

/** A loop that shares the consumer's name renews its jobs at least twice within this time. */
const RESUME_IDLE_MS = 2_500;
const FORGET_AFTER_MS_MAX = 30_000;
const SCAN_PAUSE_MS_MIN = 100;
/** Examining a consumer counts as examining this many jobs. */
const JOBS_PER_CONSUMER = 5;

/** Recovers what an earlier run under the consumer's name has left. Returns whether any such job may remain. */
export function resume(calls: GroupCalls, beforeMs: number, takeOverMs: number): boolean {
  const own = calls.pendingOf(calls.op.consumer, JOBS_AT_ONCE_MAX);
  const earlier = own.filter(({ deliveredMs }) => deliveredMs < beforeMs);
  const idleMs = Math.min(RESUME_IDLE_MS, takeOverMs || RESUME_IDLE_MS);
  const left = earlier.filter(({ deliveredMs }) => calls.nowMs - deliveredMs >= idleMs);
  for (const { id, deliveries } of left) calls.move(id, dueConsumer(0, "lost"), deliveries);
  calls.flush();
  return left.length < earlier.length || (left.length > 0 && own.length === JOBS_AT_ONCE_MAX);
}

/** Examines the next pending jobs and consumers, and forgets the consumers that have no jobs and are silent. */
export function scan(calls: GroupCalls, cursor: ScanCursor, take: JobTake): NonNullable<Outlook[3]> {
  const { nowMs, op } = calls;
  const forgetsAfterMs = Math.min(FORGET_AFTER_MS_MAX, take.takeOverMs || FORGET_AFTER_MS_MAX);
  const takeOverMs = take.takeOverMs || Number.POSITIVE_INFINITY;
  let inMs = take.takeOverMs || forgetsAfterMs;
  let name = cursor.consumer;
  for (let budget = JOBS_AT_ONCE_MAX; budget > 0; budget -= JOBS_PER_CONSUMER) {
    const consumer = calls.stream.groups.consumerFrom(op.group, name);
    if (consumer === undefined)
      // A scan in several parts has not seen all times.
      return [
        Math.max(
          Math.min(SCAN_PAUSE_MS_MIN, takeOverMs),
          cursor.consumer === "" ? inMs : Math.ceil(inMs / 4),
        ),
        "",
        "",
      ];
    name = consumer.name.startsWith(DUE_PREFIX) ? AFTER_DUE : `${consumer.name}\0`;
    const isDead = consumer.name === DEAD_CONSUMER;
    if (name === AFTER_DUE) continue;
    const from = consumer.name === cursor.consumer ? (parseId(cursor.id) ?? "") : "";
    const jobs = isDead && take.revivesBelow === 0 ? [] : calls.pendingOf(consumer.name, budget + 1, from);
    const unseen = jobs.length > budget ? jobs.pop() : undefined;
    budget -= jobs.length;
    for (const { id, deliveries, deliveredMs } of jobs) {
      const leftMs = deliveredMs + takeOverMs - nowMs;
      if (isDead ? deliveries < take.revivesBelow : leftMs <= 0)
        calls.move(id, dueConsumer(nowMs, isDead ? "failed" : "lost"), deliveries);
      else if (!isDead) inMs = Math.min(inMs, leftMs);
    }
    calls.flush();
    if (unseen !== undefined) return [0, consumer.name, idText(unseen.id)];
    if (isDead || nowMs - consumer.seenMs >= forgetsAfterMs) calls.forgetIfEmpty(consumer.name);
  }
  return [0, name, ""];
}
