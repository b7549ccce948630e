/** The header of the bulk stream that carries a snapshot. */
import { type GroupId, groupId, logIndex, type NodeId, nodeId, term } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { SnapshotMetadata } from "../raft/messages.ts";

/** This value in place of the leader's term marks a copy for a halted replica. */
export const COPY_TERM = 0;

export interface SnapshotHeader {
  readonly group: GroupId;
  readonly leaderTerm: number;
  readonly metadata: SnapshotMetadata;
  /** The accounted size of the state. It is null in a copy for a halted replica. */
  readonly sizeBytes: number | null;
}

type Header = readonly [
  group: number,
  leaderTerm: number,
  index: number,
  term: number,
  configuration: Configuration,
  sizeBytes?: number,
];

export function encodeHeader({ group, leaderTerm, metadata: at, sizeBytes }: SnapshotHeader): Header {
  const fields = [group, leaderTerm, at.index, at.term, at.configuration] as const;
  return sizeBytes === null ? fields : [...fields, sizeBytes];
}

/** Throws `WireError` or `InvariantError` when the header is not what `encodeHeader` makes. */
export function decodeHeader(header: unknown): SnapshotHeader {
  if (!Array.isArray(header) || header.length < 5 || header.length > 6)
    throw new WireError("malformed snapshot header: expected 5 or 6 fields", 0);
  const [group, leaderTerm, index, at, configuration, sizeBytes] = header as [...Header];
  const ids = (list: readonly string[]): NodeId[] => list.map((id) => nodeId(id));
  return {
    group: groupId(group),
    leaderTerm: term(leaderTerm),
    sizeBytes: sizeBytes === undefined ? null : wire.amount.decode(sizeBytes),
    metadata: {
      index: logIndex(index),
      term: term(at),
      configuration: {
        voters: ids(configuration.voters),
        votersOutgoing: ids(configuration.votersOutgoing),
        learners: ids(configuration.learners),
        learnersNext: ids(configuration.learnersNext),
        autoLeave: configuration.autoLeave === true,
      },
    },
  };
}
