/** A lease or a lock as a condition of a transaction. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { TicketName } from "../../../storage/shard/locks/lock-records.ts";

/** The data API of one node or client. */
type Owner = object;

export abstract class TicketHolder {
  readonly #owner: Owner;

  protected constructor(owner: Owner) {
    this.#owner = owner;
  }

  abstract get isHeld(): boolean;

  abstract get ticket(): TicketName;

  /** Returns {@link isHeld}. Throws `TypeError` if it is held by another node or client than `user`. */
  isHeldBy(user: Owner): boolean {
    if (!this.isHeld) return false;
    if (user === this.#owner) return true;
    throw new TypeError("a lease or a lock can be used only with the node or client that holds it");
  }
}

/** A lease, which has to be opened on the shard of each of its keys. */
export abstract class LeaseHolder extends TicketHolder {
  /** Called before the first attempt to write `key` with the lease. */
  abstract beginWrite(key: string): void;

  /** Called when that write can no longer take effect. */
  abstract endWrite(key: string): void;

  /** Called just before a write with the lease is sent to `shard`. */
  abstract prepare(shard: ShardId): void;

  /** Called if that write has failed a condition. Resolves to whether the lease is held, in which case `shard` has it now. */
  abstract confirm(shard: ShardId, timeoutMs: number): Promise<boolean>;
}

/** Returns the option `lease` of a call, or null if it has none. Throws `TypeError`. */
export function leaseOf({
  lease,
  ttlMs,
}: {
  readonly lease?: unknown;
  readonly ttlMs?: unknown;
}): LeaseHolder | null {
  if (lease == null) return null;
  if (!(lease instanceof LeaseHolder)) throw new TypeError("lease must be the result of lease()");
  if (ttlMs != null) throw new TypeError("lease and ttlMs are mutually exclusive");
  return lease;
}

export function leaseEnded(cause?: CremaError): CremaError {
  const message = `the lease has ended${cause === undefined ? "" : `: ${cause.message}`}`;
  return new CremaError("CREMA_LEASE_ENDED", message, { cause });
}
