import { readKey, readList, writeKey } from "../../../foundation/base/field-codec.ts";
import { FRAME_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { type Growth, NO_GROWTH } from "../growth.ts";
import type { StagedLogOpSpec } from "../log-op-spec.ts";
import { carryStep, readStep, type Step, writeStep } from "./step.ts";

/**
 * One piece of a part that is too large for a log entry. It changes and locks no key: a later `prepare` or `commit` refers to the pieces.
 * Reply: 1; 0 if the earlier pieces are gone; or the error of the memory limit.
 */
export interface StageOp {
  readonly type: "stage";
  /** A random id that all pieces of one part share. */
  readonly id: number;
  /** The index of the piece, starting at 0. */
  readonly piece: number;
  /** How long the pieces are kept unless a prepared transaction uses them. With 0, the operation only discards them. */
  readonly keepMs: number;
  /** By how much all pieces together may make the shard grow. */
  readonly growth: Growth;
  readonly steps: readonly Step[];
  /** Packed members to add to the collection of the last `put-value` step. May be empty. */
  readonly members: string;
  /** If set, `members` is instead the next bytes of the long string for this slot. Needs `STORED_SINCE.wholeLongStrings`. @see long-strings/op-values.ts */
  readonly target?: { readonly slot: number; readonly key: string };
}

const STAGE = 172;
const STAGE_VALUE = 196;

export const stageOp: StagedLogOpSpec<StageOp> = {
  type: "stage",
  tags: [STAGE, STAGE_VALUE],
  applied: "staged",
  write(writer, { id, piece, keepMs, growth, steps, members, target }) {
    writer.u8(target === undefined ? STAGE : STAGE_VALUE);
    for (const number of [id, piece, keepMs, growth.bytes, growth.entries, steps.length])
      writer.varint(number);
    for (const step of steps) writeStep(writer, step);
    writer.latin1(members);
    if (target === undefined) return;
    writer.varint(target.slot);
    writeKey(writer, target.key);
  },
  read: (reader, tag) => ({
    type: "stage",
    id: reader.varint(),
    piece: reader.varint(),
    keepMs: reader.varint(),
    growth: { bytes: reader.varint(), entries: reader.varint() },
    steps: readList(reader, 2, readStep),
    members: reader.latin1(FRAME_BYTES_MAX),
    ...(tag === STAGE_VALUE ? { target: { slot: reader.varint(), key: readKey(reader) } } : {}),
  }),
  carry({ steps, members }, payload, commands) {
    for (const step of steps) carryStep(step, payload, commands);
    // A member of the largest size exceeds the limit of a value once it is packed.
    payload.value(members.slice(0, VALUE_BYTES_MAX));
  },
  growth: (_, { growth }) => growth,
  mayGrow: ({ keepMs }) => keepMs > 0,
  rewrites: (_, { members }) => members.length,
};

/** Drops the pieces of `id`, unless a transaction is prepared with them. */
export function discardOp(id: number): StageOp {
  return { type: "stage", id, piece: 0, keepMs: 0, growth: NO_GROWTH, steps: [], members: "" };
}
