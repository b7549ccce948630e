/**
 * Keeps the reads of a connection from going back in time. A read across shards is retried when a transaction interferes, and may then
 * return newer values than the reads that were started behind it. Those that name its keys are repeated in turn. Making them wait in
 * advance would serialize every pipeline of MGETs that share a key.
 */
import { forEachKey } from "../commands/command-facts.ts";
import type { Request } from "./request.ts";
import { queuedForm } from "./transactions/transaction.ts";

/** Exists from the first late read until all requests that were running beside it are answered. No request starts meanwhile. */
export class LateReads {
  readonly #keys = new Set<string>();
  #repeated: Request | null = null;

  /** The reply of a late read is written. */
  add({ spec, args }: Request): void {
    forEachKey(spec, args, (key) => this.#keys.add(key));
  }

  /** Whether the oldest request, which has its reply, must run again. True at most once for a request. */
  takeIfOutdated(request: Request): boolean {
    const { spec, args, order, writes, outcome, form } = request;
    const isRead = order === "keys" && !writes && spec.group !== "transactions" && form !== queuedForm;
    if (!isRead || outcome !== "ok" || request === this.#repeated) return false;
    forEachKey(spec, args, (key) => {
      if (this.#keys.has(key)) this.#repeated = request;
    });
    return request === this.#repeated;
  }
}
