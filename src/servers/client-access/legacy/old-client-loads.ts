/**
 * Makes the loads of a client of release 0.2.0 exclude those of newer programs. Such a client knows no load guards, and takes the key
 * `lease:KEY` instead. This node therefore takes, renews and releases the guard together with that lease, so that newer programs need only
 * the guard. The guard holds the owner id of the lease. Any member can thus continue what another has begun, and every step can be repeated.
 * @see docs/decisions/0046-computed-values.md
 */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { guardKeyOf, LOAD_LEASE_PREFIX, MISSING } from "../../../foundation/base/computed-keys.ts";
import { CremaError, isOutOfSpace } from "../../../foundation/base/errors.ts";
import type { AttemptSink } from "../../../requests/contracts/attempt.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import type { Router } from "../../../requests/routing/router.ts";
import { isLeaseOwner } from "../../../storage/shard/locks/key-leases.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { SetOp } from "../../../storage/shard/ops/set.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { uncounted } from "../../../storage/shard/supported-operations.ts";

/** The timeout of each request about a guard. It is well below the 4 s for which the client's lease lasts. */
const TIMEOUT_MS = 1_000;

/** An operation of a 0.2.0 client on the load lease of `key`. `set` is the command that the client has sent. */
export type LeaseOperation =
  | { readonly type: "take" | "renew"; readonly key: string; readonly set: SetOp }
  | { readonly type: "release"; readonly key: string; readonly version: number };

export class OldClientLoads {
  readonly #router: Router;

  constructor(router: Router) {
    this.#router = router;
  }

  /** Returns null unless `command` concerns the lease of a load. */
  leaseOperation(command: LogOp): LeaseOperation | null {
    if (command.type !== "set" && command.type !== "delete-if-version") return null;
    if (!command.key.startsWith(LOAD_LEASE_PREFIX) || !this.#router.allows(SINCE.loadGuards)) return null;
    const key = command.key.slice(LOAD_LEASE_PREFIX.length);
    if (command.type === "delete-if-version")
      return { type: "release", key, version: command.expectedVersion };
    if (command.ttlMs <= 0 || command.returnOld || !isLeaseOwner(command.value)) return null;
    if (command.condition === "if-absent") return { type: "take", key, set: command };
    return command.condition === "if-version" ? { type: "renew", key, set: command } : null;
  }

  /** Changes the guard as `operation` requires, and has `propose` send the client's command to its shard. */
  async run(
    operation: LeaseOperation,
    sink: AttemptSink,
    propose: (sink: AttemptSink) => void,
  ): Promise<void> {
    const { key } = operation;
    if (operation.type === "release") {
      await this.#releaseWithLease(key, operation.version).catch(ignoreOutage);
      propose(sink);
    } else if (operation.type === "renew") {
      propose(
        following(sink, (reply) => (typeof reply === "number" ? this.#claim(key, operation.set) : null)),
      );
    } else {
      await this.#take(key, operation.set, sink, propose);
    }
  }

  async #take(
    key: string,
    set: SetOp,
    sink: AttemptSink,
    propose: (sink: AttemptSink) => void,
  ): Promise<void> {
    let isClaimed = true;
    try {
      isClaimed = await this.#claim(key, set);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      // If the guard has no room or no valid name, no newer program can take it either.
      if ((error.retryable || error.ambiguous) && !isOutOfSpace(error)) {
        sink.dropped("not-leader");
        return;
      }
    }
    // The client takes null to mean that another program holds the lease. It then polls the value, and tries again.
    if (!isClaimed) sink.answered(null, 0);
    else propose(following(sink, (reply) => (reply === null ? this.#release(key, set.value) : null)));
  }

  /** Gives the guard of `key` the owner and time to live of `set`. Returns false if another load holds it. */
  async #claim(key: string, set: SetOp): Promise<boolean> {
    const [holder, expectedVersion] = await this.#read(key, guardKeyOf(key));
    if (expectedVersion !== 0 && holder !== MISSING && holder !== set.value) return false;
    const claim = { ...set, key: guardKeyOf(key), condition: "if-version", expectedVersion } as const;
    return (await this.#write(key, claim)) !== null;
  }

  /** The command that deletes a lease names only its version, so the owner is read from the lease. */
  async #releaseWithLease(key: string, leaseVersion: number): Promise<void> {
    const [owner, version] = await this.#read(LOAD_LEASE_PREFIX + key, LOAD_LEASE_PREFIX + key);
    if (version === leaseVersion && isLeaseOwner(owner)) await this.#release(key, owner);
  }

  async #release(key: string, owner: SetOp["value"]): Promise<void> {
    const [holder, expectedVersion] = await this.#read(key, guardKeyOf(key));
    if (holder === owner)
      await this.#write(key, { type: "delete-if-version", key: guardKeyOf(key), expectedVersion });
  }

  /** Returns the value and version of `key` on the shard of `routingKey`. The version of a missing key is 0. */
  async #read(routingKey: string, key: string): Promise<readonly [value: Reply, version: number]> {
    const router = this.#router;
    const query = uncounted(router, { type: "get-versioned", key });
    const reply = await promisedReply((sink) =>
      router.read(router.shardOf(routingKey), query, "linearizable", TIMEOUT_MS, sink),
    );
    return Array.isArray(reply) ? [reply[0] ?? null, reply[1] as number] : [null, 0];
  }

  #write(routingKey: string, command: LogOp): Promise<Reply> {
    const router = this.#router;
    return promisedReply((sink) => router.write(router.shardOf(routingKey), command, TIMEOUT_MS, sink));
  }
}

/** Returns a sink that passes a reply on to `sink` after the work that `next` begins for it. */
function following(sink: AttemptSink, next: (reply: Reply) => Promise<unknown> | null): AttemptSink {
  return {
    answered: (reply, index) =>
      void Promise.resolve(next(reply))
        .catch(ignoreOutage)
        .then(() => sink.answered(reply, index)),
    dropped: (why) => sink.dropped(why),
    get isGone() {
      return sink.isGone === true;
    },
  };
}

/** Ignores a `CremaError`. A guard that was not renewed or released only expires, which may cost a second load or a wait. */
function ignoreOutage(error: unknown): void {
  if (!(error instanceof CremaError)) throw error;
}
