import { applyLogOp } from "../apply-log-op.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import type { LogOpOf, LogOpSpec } from "../log-op-spec.ts";
import { ErrorReply } from "../reply.ts";
import { clearAllOp } from "./clear.ts";
import { changeLibrariesOp } from "./functions.ts";
import { restoreOp } from "./restore.ts";
import { setOp } from "./set.ts";

const SPECS = [setOp, restoreOp, clearAllOp, changeLibrariesOp] as const;

/**
 * Applies `op` only while the shard's revision is below a limit. A restore raises the revisions to that limit when it ends or is taken
 * over, so late writes of its node have no effect. It is for a cluster that serves no clients yet.
 */
export interface FencedOp {
  readonly type: "fenced";
  readonly belowRevision: number;
  readonly op: LogOpOf<(typeof SPECS)[number]>;
}

const FENCED = 104;
const SUPERSEDED = new ErrorReply("refused", "ERR this restore has ended or was taken over");

const specOf = (op: FencedOp["op"]) =>
  SPECS.find(({ type }) => type === op.type) as LogOpSpec<FencedOp["op"]>;

export const fencedOp: LogOpSpec<FencedOp> = {
  type: "fenced",
  tags: [FENCED],
  applied: "once",
  write(writer, { belowRevision, op }) {
    writer.u8(FENCED);
    writer.varint(belowRevision);
    specOf(op).write(writer, op);
  },
  read(reader) {
    const belowRevision = reader.varint();
    const tag = reader.u8();
    const spec =
      SPECS.find(({ tags }) => tags.includes(tag)) ?? reader.fail("this operation cannot be fenced");
    return { type: "fenced", belowRevision, op: spec.read(reader, tag) };
  },
  carry: ({ op }, payload, commands) => specOf(op).carry(op, payload, commands),
  growth: (shard, { op }) => specOf(op).growth(shard, op),
  mayGrow: ({ op }) => op.type !== "clear-all",
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { belowRevision, op }, index) {
    if (shard.revision >= belowRevision) return SUPERSEDED;
    return applyLogOp(specOf(op), shard, op, index);
  },
};
