/**
 * Requests in the order in which they came, each a link of the chain itself: they come and go in the thousands a second, and a `Set`
 * is copied each time its table has been filled with those that are gone. A batch of requests is one link.
 */
import type { RequestBatch } from "./batches/request-batch.ts";
import { PendingRequest } from "./pending-request.ts";

export type ListedRequest = PendingRequest | RequestBatch;

export class RequestList {
  #first: ListedRequest | null = null;
  #last: ListedRequest | null = null;
  #size = 0;

  /** Counts a batch as one. */
  get size(): number {
    return this.#size;
  }

  /** The one that came first; null if that is a batch. */
  get first(): PendingRequest | null {
    return this.#first instanceof PendingRequest ? this.#first : null;
  }

  beginsWith(request: ListedRequest): boolean {
    return this.#first === request;
  }

  /** Adds `request` at the end. It must be in no list. */
  append(request: ListedRequest): void {
    this.#insert(request, this.#last, null);
  }

  /** Puts `requests` in the place of `batch`. */
  replace(batch: RequestBatch, requests: readonly PendingRequest[]): void {
    for (const request of requests) this.#insert(request, linksOf(batch).before, batch);
    this.remove(batch);
  }

  /** Takes `request` out, if it is in this list. */
  remove(request: ListedRequest): void {
    if (request.list !== this) return;
    const { before, after } = linksOf(request);
    if (before === null) this.#first = after;
    else before.after = after;
    if (after === null) this.#last = before;
    else after.before = before;
    request.list = null;
    request.before = null;
    request.after = null;
    this.#size--;
  }

  /** The single requests that `wanted` holds for, oldest first, as they are now: the list may change while they are looked at. */
  select(wanted: (request: PendingRequest) => boolean): readonly PendingRequest[] {
    const found: PendingRequest[] = [];
    for (let request = this.#first; request !== null; request = linksOf(request).after)
      if (request instanceof PendingRequest && wanted(request)) found.push(request);
    return found;
  }

  some(matches: (request: ListedRequest) => boolean): boolean {
    for (let request = this.#first; request !== null; request = linksOf(request).after)
      if (matches(request)) return true;
    return false;
  }

  batches(): readonly RequestBatch[] {
    const found: RequestBatch[] = [];
    for (let request = this.#first; request !== null; request = linksOf(request).after)
      if (!(request instanceof PendingRequest)) found.push(request);
    return found;
  }

  #insert(request: ListedRequest, before: ListedRequest | null, after: ListedRequest | null): void {
    request.list = this;
    request.before = before;
    request.after = after;
    if (before === null) this.#first = request;
    else before.after = request;
    if (after === null) this.#last = request;
    else after.before = request;
    this.#size++;
  }
}

/** Requests declare their links as plain objects, so that they need not know what else a list may hold. */
function linksOf(request: ListedRequest): Readonly<Record<"before" | "after", ListedRequest | null>> {
  return request as Record<"before" | "after", ListedRequest | null>;
}
