/**
 * Bugs of locks, semaphores and elections.
 */
import type { Mutant } from "./mutant.ts";

export const LOCK_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "lock-without-an-end",
    what: "A holder that was paused believes in its lock after its lease has ended.",
    edits: [
      {
        file: "src/library/api/locks/lock.ts",
        find: "this.#source.clock.nowMs() < this.#grant.untilMs",
        replace: "this.#grant.untilMs > 0",
      },
    ],
    world: "locks",
    caughtBy: ["lock-exclusion", "lock-tokens"],
  },
  {
    name: "lock-lease-from-reply",
    what: "A holder counts its lease from the reply to a renewal, however late that is.",
    edits: [
      {
        file: "src/library/api/locks/lock-ticket.ts",
        find: "this.untilMs = sentMs +",
        replace: "this.untilMs = Math.max(sentMs, this.#source.clock.nowMs()) +",
      },
    ],
    world: "locks",
    options: { limits: "none", clients: 0, faults: ["locks", "heavy-tail", "stream-stall"] },
    caughtBy: ["lock-exclusion", "lock-signal", "lock-tokens"],
  },
  {
    name: "lock-signal-waits-for-reply",
    what: "A holder that is cut off hears of its loss only when a renewal is answered.",
    edits: [
      {
        file: "src/library/api/locks/renewal.ts",
        find: "leftMs - noticeMs,",
        replace: "leftMs - noticeMs + 5_000,",
      },
    ],
    world: "locks",
    caughtBy: ["lock-signal"],
  },
  {
    name: "lock-timeout-keeps-ticket",
    what: "A call that times out or is aborted leaves its ticket in the queue.",
    edits: [
      {
        file: "src/library/api/locks/lock-ticket.ts",
        find: "if (this.#place === 0) return true;",
        replace: "if (this.#place >= 0) return true;",
      },
    ],
    world: "locks",
    caughtBy: ["lock-refusal"],
  },
  {
    name: "lock-drop-unnoticed",
    what: "A waiter that the shard has dropped does not queue again.",
    edits: [
      {
        file: "src/requests/routing/locks/lock-grant-poller.ts",
        find: "this.#listeners.get(id)?.dropped();",
        replace: "this.#listeners.get(id);",
      },
    ],
    world: "locks",
    caughtBy: ["lock-liveness"],
  },
  {
    name: "lock-newest-first",
    what: "A new waiter goes to the head of the queue.",
    edits: [
      {
        file: "src/storage/shard/locks/lock-table.ts",
        find: "request.place === 0 ? last :",
        replace: "request.place === 0 ? Number.MAX_SAFE_INTEGER - last :",
      },
    ],
    world: "locks",
    caughtBy: ["lock-order"],
  },
  {
    name: "lock-token-from-place",
    what: "The fencing token is the place in the queue, which a waiter keeps when it is passed.",
    edits: [
      {
        file: "src/storage/shard/locks/lock-table.ts",
        find: "ticket.token = this.#nextNumber();",
        replace: "ticket.token = ticket.place;",
      },
    ],
    world: "locks",
    caughtBy: ["lock-tokens", "lock-liveness"],
  },
  {
    name: "lock-reader-beside-writer",
    what: "A reader is admitted while a writer holds the lock.",
    edits: [
      {
        file: "src/storage/shard/locks/lock-queue.ts",
        find: "(this.firstHolder?.permits ?? SHARED) === SHARED",
        replace: "(this.firstHolder?.permits ?? SHARED) >= SHARED",
      },
    ],
    world: "locks",
    caughtBy: ["lock-exclusion", "lock-tokens"],
  },
  {
    name: "lock-renewed-too-briefly",
    what: "A renewal extends the lease on the shard by less than its holder counts on.",
    edits: [
      {
        file: "src/storage/shard/locks/lock-table.ts",
        find: "this.#lease(ticket, ticket.ttlMs);",
        replace: "this.#lease(ticket, ticket.ttlMs / 4);",
      },
    ],
    world: "locks",
    caughtBy: ["lock-exclusion", "lock-tokens"],
  },
] satisfies readonly Mutant[]);
