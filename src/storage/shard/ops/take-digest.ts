import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";

/** Marks the entry after which every replica computes the digest of its state. It changes nothing. Reply: null. */
export interface TakeDigestOp {
  readonly type: "take-digest";
}

const TAKE_DIGEST = 119;

export const takeDigestOp: LogOpSpec<TakeDigestOp> = {
  type: "take-digest",
  tags: [TAKE_DIGEST],
  applied: "idempotent",
  write: (writer) => writer.u8(TAKE_DIGEST),
  read: () => ({ type: "take-digest" }),
  carry: () => {},
  changes: "no-key",
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: () => null,
};
