/** The batches of a lane that have unanswered requests, oldest first. It is an intrusive linked list, because batches finish in any order. */
import type { PendingRequest } from "../pending-request.ts";
import type { RequestBatch } from "./request-batch.ts";

export class BatchQueue {
  size = 0;
  first: RequestBatch | null = null;
  last: RequestBatch | null = null;

  append(batch: RequestBatch): void {
    batch.previous = this.last;
    if (this.last === null) this.first = batch;
    else this.last.next = batch;
    this.last = batch;
    this.size++;
  }

  /** Removes `batch`, which must be in this queue. */
  remove(batch: RequestBatch): void {
    const { previous, next } = batch;
    if (previous === null) this.first = next;
    else previous.next = next;
    if (next === null) this.last = previous;
    else next.previous = previous;
    batch.previous = null;
    batch.next = null;
    this.size--;
  }

  some(matches: (batch: RequestBatch) => boolean): boolean {
    for (let batch = this.first; batch !== null; batch = batch.next) if (matches(batch)) return true;
    return false;
  }

  /** Returns a copy, so that the queue may change while the caller iterates. */
  batches(): readonly RequestBatch[] {
    const found: RequestBatch[] = [];
    for (let batch = this.first; batch !== null; batch = batch.next) found.push(batch);
    return found;
  }

  /** Returns the unanswered requests in order. With `dueByMs`, it returns only those whose deadline has passed by then. */
  requests(dueByMs = Number.POSITIVE_INFINITY): readonly PendingRequest[] {
    const found: PendingRequest[] = [];
    for (let batch = this.first; batch !== null; batch = batch.next) found.push(...batch.requests(dueByMs));
    return found;
  }
}
