/** The calls by which the coordinator of a check reaches the replicas of a shard. */
import * as wire from "../../foundation/encoding/wire.ts";
import { defineCall, defineQuery } from "../../network/transport/call.ts";

const NODES = wire.list(wire.nodeId);
/** The fields that identify a `take-digest` entry. */
const ENTRY = { shard: wire.shardId, index: wire.natural, term: wire.natural };

/** Asks a shard's leader to commit a `take-digest` entry. For a shard with one replica it commits none, and the index is 0. */
export const BEGIN = defineCall("replicas.begin", {
  request: wire.shardId,
  response: wire.record({ ...ENTRY, voters: NODES, votersOutgoing: NODES, members: NODES }),
  timeoutMs: 5_000,
});

/**
 * Asks a replica for its digest. `behind`: it has not applied the entry. `rebuilding`: it is quarantined or empty. `missed`: it has
 * passed the entry, and has no digest for it. `steps` changes as long as the replica advances.
 */
export const DIGEST = defineQuery("replicas.digest", {
  request: wire.record(ENTRY),
  response: wire.record({
    state: wire.oneOf(["behind", "hashing", "done", "rebuilding", "missed"]),
    digest: wire.nullable(wire.string),
    steps: wire.natural,
    progress: wire.amount,
    workMs: wire.amount,
    /** The sequence of the snapshot or checkpoint from which the state was built. */
    restoredAt: wire.natural,
    /** The sequence of the first comparison that found no majority, while that is unresolved. */
    disputedAt: wire.nullable(wire.natural),
  }),
  timeoutMs: 2_000,
});

/** Sends a replica the result of a comparison. `agreeing` is the majority with equal digests, and is empty if there is none. */
export const VERDICT = defineCall("replicas.verdict", {
  request: wire.record({ ...ENTRY, agreeing: NODES }),
  isRepeatable: true,
});

export type BegunCheck = wire.ValueOf<typeof BEGIN.response>;
export type DigestEntry = wire.ValueOf<typeof DIGEST.request>;
export type DigestState = wire.ValueOf<typeof DIGEST.response>;
export type Verdict = wire.ValueOf<typeof VERDICT.request>;
