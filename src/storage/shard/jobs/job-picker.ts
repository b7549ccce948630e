/** Chooses the jobs of one take: those that were handed back, the share of retries, new ones, and then further retries. */
import type { Fields } from "../../store/collections/ordered-page.ts";
import { incremented, type PendingEntry, type StreamGroup } from "../../store/collections/stream-groups.ts";
import { idAfter, idText, type StreamId } from "../../store/collections/stream-id.ts";
import type { GroupCalls } from "./group-calls.ts";
import { JOB_FLAGS, type JobTake, type TakenJob } from "./group-work.ts";
import { DUE_MS_MAX, dueMsOf, firstDueConsumer } from "./job-consumers.ts";

/** A take ends with the job that reaches this size. */
const TAKE_BYTES = 4 * 1024 * 1024;
const DUE_CONSUMERS_AT_ONCE_MAX = 100;
/** How often a worker that may take no further suspect looks for other due jobs. */
const BLOCKED_PAUSE_MS = 1_000;

export class JobPicker {
  readonly jobs: TakenJob[] = [];
  readonly #calls: GroupCalls;
  readonly #take: JobTake;
  #bytes = 0;
  #counted = 0;
  #retries = 0;
  #suspects = 0;

  constructor(calls: GroupCalls, take: JobTake) {
    this.#calls = calls;
    this.#take = take;
  }

  /** Returns the first two fields of the outlook. */
  pick(): readonly [pauseMs: number | null, dueBelowMs: number | null] {
    this.#pickDue(this.#take.retries);
    this.#pickNew();
    const next = this.#pickDue(this.#take.count);
    if (next === "more") return [0, null];
    if (next === "blocked") return [BLOCKED_PAUSE_MS, 0];
    return next === null ? [null, DUE_MS_MAX] : [next - this.#calls.nowMs, next];
  }

  get #isFull(): boolean {
    return this.jobs.length >= this.#take.count || this.#bytes >= TAKE_BYTES;
  }

  /** Returns why it has ended, or when the next job is due, or null if there is none. */
  #pickDue(retriesMax: number): "more" | "blocked" | number | null {
    const calls = this.#calls;
    let isBlocked = false;
    let from: string | undefined;
    for (let seen = 0; seen < DUE_CONSUMERS_AT_ONCE_MAX && !this.#isFull; seen++) {
      const owner = firstDueConsumer(calls.stream, calls.op.group, from);
      if (owner === undefined) return isBlocked ? "blocked" : null;
      const dueMs = dueMsOf(owner);
      const pending = calls.pendingOf(owner, dueMs > calls.nowMs ? 1 : this.#take.count - this.jobs.length);
      if (dueMs > calls.nowMs && pending.length > 0) return isBlocked ? "blocked" : dueMs;
      let taken = 0;
      for (const entry of pending) {
        if (this.#isFull || (dueMs > 0 && this.#retries >= retriesMax)) break;
        if (!this.#claim(entry, dueMs > 0)) {
          isBlocked = true;
          from = `${owner}\0`;
          break;
        }
        taken++;
      }
      calls.flush();
      calls.forgetIfEmpty(owner);
      if (taken < pending.length && from !== `${owner}\0`) return "more";
    }
    return isBlocked && !this.#isFull ? "blocked" : "more";
  }

  /** Returns false for a suspect that the worker may not take. */
  #claim({ id, consumer: owner, deliveries }: PendingEntry, isRetry: boolean): boolean {
    const calls = this.#calls;
    const { deliveriesMax, suspects } = this.#take;
    const fields = calls.stream.entries.get(id);
    if (fields === undefined) {
      calls.move(id, owner, deliveries);
      return true;
    }
    const isExhausted = deliveriesMax > 0 && deliveries >= deliveriesMax;
    const isSuspect = !isExhausted && owner.endsWith(":lost") && deliveries >= (deliveriesMax === 2 ? 1 : 2);
    if (isSuspect && this.#suspects >= suspects) return false;
    if (isSuspect) this.#suspects++;
    if (isRetry) this.#retries++;
    const flags =
      (isRetry ? JOB_FLAGS.retry : 0) |
      (isSuspect ? JOB_FLAGS.suspect : 0) |
      (isExhausted ? JOB_FLAGS.exhausted : 0);
    calls.move(id, calls.op.consumer, this.#add(id, fields, deliveries, flags));
    return true;
  }

  #pickNew(): void {
    const calls = this.#calls;
    const { key, group, consumer } = calls.op;
    const from = idAfter((calls.stream.groups.find(group) as StreamGroup).lastId);
    if (from === null || this.#isFull) return;
    const before = this.jobs.length;
    calls.stream.entries.ascend(from, ({ key: id, fields }) => {
      // One read ends at twice this size, unless the entry is its first.
      if (this.jobs.length > before && bytesOf(fields) > TAKE_BYTES) {
        this.#bytes = TAKE_BYTES;
        return false;
      }
      if (this.#add(id, fields, 0, 0) === 0) calls.move(id, consumer, 0);
      return !this.#isFull;
    });
    const count = this.jobs.length - before;
    if (count > 0)
      calls.call(["xreadgroup", "GROUP", group, consumer, "COUNT", String(count), "STREAMS", key, ">"]);
    calls.flush();
  }

  /** Returns the deliveries that the job has from now on. */
  #add(id: StreamId, fields: Fields, before: number, flags: number): number {
    const isCounted = (flags & JOB_FLAGS.exhausted) === 0 && this.#counted++ < this.#take.counted;
    const deliveries = isCounted ? incremented(before) : before;
    this.jobs.push([idText(id), fields, deliveries, flags | (isCounted ? JOB_FLAGS.counted : 0)]);
    this.#bytes += bytesOf(fields);
    return deliveries;
  }
}

function bytesOf(fields: Fields): number {
  return fields.reduce((bytes, field) => bytes + field.length + 4, 0);
}
