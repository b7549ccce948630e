/**
 * The commands of leases; every export is one. Like those of locks, they name no keys and do not wait for transactions. A `set` attaches a
 * key.
 */

import { readList } from "../../../foundation/base/field-codec.ts";
import type { BootNonce } from "../../../foundation/base/ids.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { SHARD_SPLIT } from "../reply.ts";
import { LEASE_STATE, RENEWALS_MAX } from "./lease-records.ts";
import { readTicketName, type TicketName, writeTicketName } from "./lock-records.ts";

/** @see LeaseTable.renew */
export interface RenewLeaseOp extends TicketName {
  readonly type: "renew-lease";
  readonly ttlMs: number;
  /** Set until the owner knows that the shard has the lease. */
  readonly opens: boolean;
}

/** The renewal of a lease, or of a lock's ticket. */
export interface SharedRenewal extends Pick<RenewLeaseOp, "id" | "ttlMs" | "opens"> {
  readonly isLock: boolean;
}

/**
 * Renews leases and locks of one process. It has no session, so it waits for no earlier write of its sender. Reply: for each renewal, the
 * token of the lock or a {@link LEASE_STATE}. Needs `SINCE.sharedRenewals`.
 */
export interface RenewAllOp {
  readonly type: "renew-all";
  readonly owner: BootNonce;
  /** The layout by which the sender has chosen the shard. With another one, a further shard may need the renewals. */
  readonly layoutVersion: number;
  readonly renewals: readonly SharedRenewal[];
}

/** @see LeaseTable.end */
export interface EndLeaseOp extends TicketName {
  readonly type: "end-lease";
}

/** Proposed only by the leader. Reply: 1 if another sweep would find more at once. @see LeaseTable.sweep */
export interface SweepLeasesOp {
  readonly type: "sweep-leases";
}

const RENEW = 87;
const END = 88;
const SWEEP = 89;
const RENEW_ALL = 94;

const KEYLESS = {
  carry: (): void => {},
  growth: neverGrows,
  ignoresKeyLocks: true,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
} as const;

export const renewLeaseOp: LogOpSpec<RenewLeaseOp> = {
  ...KEYLESS,
  type: "renew-lease",
  tags: [RENEW],
  applied: "once",
  changes: "no-key",
  write(writer, op) {
    writer.u8(RENEW);
    writeTicketName(writer, op);
    writer.varint(op.ttlMs);
    writer.bool(op.opens);
  },
  read: (reader) => ({
    type: "renew-lease",
    ...readTicketName(reader),
    ttlMs: reader.varint(),
    opens: reader.bool(),
  }),
  apply: (shard, op) => shard.locks.leases.renew(op, op.ttlMs, op.opens),
};

export const renewAllOp: LogOpSpec<RenewAllOp> = {
  ...KEYLESS,
  type: "renew-all",
  tags: [RENEW_ALL],
  applied: "idempotent",
  changes: "no-key",
  write(writer, { owner, layoutVersion, renewals }) {
    writer.u8(RENEW_ALL);
    writer.hex64(owner);
    writer.varint(layoutVersion);
    writer.varint(renewals.length);
    for (const { id, ttlMs, opens, isLock } of renewals) {
      writer.varint(id);
      writer.varint(ttlMs);
      writer.bool(opens);
      writer.bool(isLock);
    }
  },
  read(reader) {
    const [owner, layoutVersion] = [reader.bootNonce(), reader.varint()];
    const renewals = readList(reader, 4, () => ({
      id: reader.varint(),
      ttlMs: reader.varint(),
      opens: reader.bool(),
      isLock: reader.bool(),
    }));
    if (renewals.length > RENEWALS_MAX) reader.fail("too many renewals in one operation");
    return { type: "renew-all", owner, layoutVersion, renewals };
  },
  apply({ locks, layoutVersion }, { owner, renewals, ...op }) {
    if (op.layoutVersion !== layoutVersion) return SHARD_SPLIT;
    return renewals.map(({ id, ttlMs, opens, isLock }) => {
      const name = { owner, id };
      if (isLock) return locks.renew(name);
      const reply = locks.leases.renew(name, ttlMs, opens);
      return reply === LEASE_STATE.live && !locks.leases.hasKeys(name) ? LEASE_STATE.empty : reply;
    });
  },
};

export const endLeaseOp: LogOpSpec<EndLeaseOp> = {
  ...KEYLESS,
  type: "end-lease",
  tags: [END],
  applied: "once",
  write(writer, op) {
    writer.u8(END);
    writeTicketName(writer, op);
  },
  read: (reader) => ({ type: "end-lease", ...readTicketName(reader) }),
  apply: (shard, op) => shard.locks.leases.end(op),
};

export const sweepLeasesOp: LogOpSpec<SweepLeasesOp> = {
  ...KEYLESS,
  type: "sweep-leases",
  tags: [SWEEP],
  applied: "idempotent",
  write: (writer) => writer.u8(SWEEP),
  read: () => ({ type: "sweep-leases" }),
  apply: (shard) => (shard.locks.leases.sweep() ? 1 : 0),
};
