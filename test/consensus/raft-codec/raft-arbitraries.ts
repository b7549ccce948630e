/** Raft messages of every kind, for tests of their codec. */
import * as fc from "fast-check";
import type { Configuration } from "../../../src/consensus/raft/configuration.ts";
import type { Entry } from "../../../src/consensus/raft/entry.ts";
import type { RaftMessage } from "../../../src/consensus/raft/messages.ts";
import { encodeRaftMessage } from "../../../src/consensus/raft-codec/raft-codec.ts";
import {
  logIndex,
  type NodeId,
  nodeId,
  type Term,
  term as toTerm,
} from "../../../src/foundation/base/ids.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";

export const FROM = nodeId("00000000000000aa");
export const TO = nodeId("00000000000000bb");

export function encode(message: RaftMessage): Uint8Array {
  const writer = new ByteWriter(16);
  encodeRaftMessage(writer, message);
  return writer.copy();
}

const ordinals = fc.oneof(
  fc.nat(300),
  fc.nat(2 ** 31 - 1),
  fc.maxSafeNat().map((value) => Math.floor(value / 4)),
);
const indexes = ordinals.map(logIndex);
const nodes: fc.Arbitrary<NodeId> = fc
  .bigInt(0n, 2n ** 64n - 1n)
  .map((value) => nodeId(value.toString(16).padStart(16, "0")));
const nodeLists = fc.array(nodes, { maxLength: 7 }).map((list) => [...new Set(list)].sort());
const configurations: fc.Arbitrary<Configuration> = fc.record({
  voters: nodeLists,
  votersOutgoing: nodeLists,
  learners: nodeLists,
  learnersNext: nodeLists,
  autoLeave: fc.boolean(),
});

/** A run of entries after `previousIndex` whose terms rise from `previousTerm`. */
function entriesAfter(previousIndex: number, previousTerm: number): fc.Arbitrary<Entry[]> {
  const item = fc.record({
    kind: fc.constantFrom("noop" as const, "data" as const, "membership" as const),
    step: fc.oneof(fc.constant(0), fc.nat(5)),
    data: fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
    configuration: configurations,
  });
  return fc.array(item, { maxLength: 8 }).map((items) => {
    let reached = previousTerm;
    return items.map(({ kind, step, data, configuration }, at): Entry => {
      reached += step;
      const index = logIndex(previousIndex + 1 + at);
      const term = toTerm(reached);
      if (kind === "noop") return { kind, index, term };
      return kind === "data" ? { kind, index, term, data } : { kind, index, term, configuration };
    });
  });
}

const envelope = { from: fc.constant(FROM), to: fc.constant(TO) };
const logEnds = fc.tuple(ordinals, ordinals, ordinals).map(([a, b, lastIndex]) => ({
  term: toTerm(Math.max(a, b)),
  lastTerm: toTerm(Math.min(a, b)),
  lastIndex: logIndex(lastIndex),
}));
const terms = ordinals.map(toTerm);

function appendRequests(): fc.Arbitrary<RaftMessage> {
  return fc.tuple(ordinals, ordinals, ordinals, indexes).chain(([a, b, previousIndex, commit]) => {
    const previousTerm: Term = toTerm(Math.min(a, b));
    return entriesAfter(previousIndex, previousTerm).map(
      (entries): RaftMessage => ({
        type: "append-request",
        from: FROM,
        to: TO,
        term: toTerm(Math.max(a, b, entries[entries.length - 1]?.term ?? 0)),
        session: previousIndex % 1_000,
        previousIndex: logIndex(previousIndex),
        previousTerm,
        entries,
        commit,
      }),
    );
  });
}

export const messages: fc.Arbitrary<RaftMessage> = fc.oneof(
  logEnds.map((end): RaftMessage => ({ type: "pre-vote-request", from: FROM, to: TO, ...end })),
  fc
    .tuple(logEnds, fc.boolean())
    .map(([end, transfer]): RaftMessage => ({ type: "vote-request", from: FROM, to: TO, ...end, transfer })),
  fc.record({
    type: fc.constant("pre-vote-response" as const),
    ...envelope,
    term: terms,
    granted: fc.boolean(),
  }),
  fc.record({ type: fc.constant("vote-response" as const), ...envelope, term: terms, granted: fc.boolean() }),
  appendRequests(),
  fc.record({
    type: fc.constant("append-response" as const),
    ...envelope,
    term: terms,
    session: fc.nat(),
    rejected: fc.boolean(),
    index: indexes,
    hintIndex: indexes,
    hintTerm: terms,
  }),
  fc.record({
    type: fc.constant("heartbeat" as const),
    ...envelope,
    term: terms,
    commit: indexes,
    readRound: fc.maxSafeNat(),
    quiesce: fc.boolean(),
  }),
  fc.record({
    type: fc.constant("heartbeat-response" as const),
    ...envelope,
    term: terms,
    readRound: fc.maxSafeNat(),
  }),
  fc.tuple(logEnds, configurations).map(
    ([end, configuration]): RaftMessage => ({
      type: "install-snapshot",
      from: FROM,
      to: TO,
      term: end.term,
      snapshot: { index: end.lastIndex, term: end.lastTerm, configuration },
    }),
  ),
  fc.record({ type: fc.constant("commit-offer" as const), ...envelope, term: terms, index: indexes }),
  fc.record({ type: fc.constant("timeout-now" as const), ...envelope, term: terms }),
  fc.record({
    type: fc.constant("lease-request" as const),
    ...envelope,
    term: terms,
    askedMs: fc.nat(),
    returns: fc.boolean(),
  }),
  fc.record({
    type: fc.constant("lease-grant" as const),
    ...envelope,
    term: terms,
    askedMs: fc.nat(),
    receivedMs: fc.nat(),
    machineMs: fc.nat(),
    commit: fc.nat(),
  }),
);
