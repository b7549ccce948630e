/**
 * The commands of leases; every export is one. Like those of locks, they name no keys and do not wait for transactions. A `set` attaches a
 * key.
 */

import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { readTicketName, type TicketName, writeTicketName } from "./lock-records.ts";

/** @see LeaseTable.renew */
export interface RenewLeaseOp extends TicketName {
  readonly type: "renew-lease";
  readonly ttlMs: number;
  /** Set until the owner knows that the shard has the lease. */
  readonly opens: boolean;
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
