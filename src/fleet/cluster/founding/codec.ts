/**
 * Founding questions and answers as plain tuples of texts and numbers, as calls carry them, and what a founder remembers. Decoding trusts nothing:
 * a malformed field is a `WireError`.
 */

import { CLUSTER_VERSION_FIRST, CLUSTER_VERSION_MAX } from "../../../foundation/base/cluster-version.ts";
import { SHARDS_MAX } from "../../../foundation/base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../../foundation/base/limits.ts";
import { decodeValue, encodeValue } from "../../../foundation/encoding/value-codec.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { decodeWeight, encodeWeight } from "../../../network/swim-codec/weight-codec.ts";
import type { MemberIdentity } from "../cluster-map.ts";
import type { AcceptorState } from "./acceptor.ts";
import type { FoundingAnswer, FoundingMessage, FoundingValue, RefusalReason } from "./messages.ts";

/** First element of every tuple. Raised when the layout changes. */
const VERSION = 1;
const TEXT_CHARS_MAX = 256;
/** Seeds in a list, and voters of a value. */
const SEEDS_MAX = 1_024;
const REASONS: readonly RefusalReason[] = ["ballot", "seeds", "never", "heard"];

const LAYOUT = wire.oneOf([VERSION]);
const TEXT = wire.stringUpTo(TEXT_CHARS_MAX);
const SEEDS = wire.list(TEXT, SEEDS_MAX);
const BIT = wire.mapped(wire.integer(0, 1), Boolean, Number);
const WEIGHT = wire.where(wire.number, "a weight > 0", (weight) => weight > 0 && Number.isFinite(weight));
const IDENTITY = wire.mapped(
  wire.row({
    nodeId: wire.nodeId,
    boot: wire.bootNonce,
    host: TEXT,
    port: wire.integer(1, 65_535),
    name: TEXT,
    zone: TEXT,
    weight: wire.mapped(WEIGHT, decodeWeight, encodeWeight),
    respPort: wire.integer(0, 65_535),
    httpPort: wire.integer(0, 65_535),
  }),
  ({ nodeId, boot, host, port, ...rest }): MemberIdentity => ({
    nodeId,
    boot,
    address: { host, port },
    ...rest,
  }),
  (identity) => ({ ...identity, ...identity.address }),
);
const VOTERS = wire.where(
  wire.list(IDENTITY, SEEDS_MAX),
  "distinct voters with a weight",
  (voters) =>
    voters.length > 0 &&
    new Set(voters.map(({ nodeId }) => nodeId)).size === voters.length &&
    voters.every(({ weight }) => weight > 0),
);
/** The last three fields are written only as far as they are needed. A stored value of cluster version 1 has none of them. */
const VALUE = wire.mapped(
  wire.row({
    clusterId: wire.clusterId,
    founder: wire.nodeId,
    voters: VOTERS,
    shardCount: wire.integer(1, SHARDS_MAX),
    replicationFactor: wire.integer(1, REPLICATION_FACTOR_MAX),
    clusterVersion: wire.optional(wire.integer(CLUSTER_VERSION_FIRST, CLUSTER_VERSION_MAX)),
    keyHash: wire.optional(wire.nullable(wire.oneOf(["crc16"]))),
    restores: wire.optional(BIT),
  }),
  ({ clusterVersion = CLUSTER_VERSION_FIRST, keyHash, restores, ...rest }): FoundingValue => ({
    ...rest,
    clusterVersion,
    ...(keyHash && { keyHash }),
    ...(restores && { restores }),
  }),
  (value) => (value.restores ? { ...value, keyHash: value.keyHash ?? null } : value),
);
const BALLOT = wire.row({ round: wire.integer(1, Number.MAX_SAFE_INTEGER - 1), nodeId: wire.nodeId });
const ACCEPTED = wire.nullable(wire.row({ ballot: BALLOT, value: VALUE }));
const SENDER = wire.row({ nodeId: wire.nodeId, boot: wire.bootNonce, seeds: SEEDS });
const RESPONDER = wire.row({ identity: IDENTITY, seeds: SEEDS, mayFound: BIT });
const ACCEPTOR = wire.tuple(LAYOUT, wire.nullable(BALLOT), ACCEPTED, wire.nullable(VALUE));

export const FOUNDING_MESSAGE = messages<FoundingMessage>({
  probe: { from: SENDER },
  prepare: { from: SENDER, ballot: BALLOT },
  accept: { from: SENDER, ballot: BALLOT, value: VALUE },
  decided: { from: SENDER, value: VALUE },
});

export const FOUNDING_ANSWER = messages<FoundingAnswer>({
  none: { from: RESPONDER },
  cluster: { from: RESPONDER, clusterId: wire.clusterId, member: BIT, value: wire.nullable(VALUE) },
  promised: { from: RESPONDER, ballot: BALLOT, accepted: ACCEPTED },
  accepted: { from: RESPONDER, ballot: BALLOT },
  refused: { from: RESPONDER, reason: wire.oneOf(REASONS), promised: wire.nullable(BALLOT) },
});

/** A message is sent as the layout version, its type, and the fields of that type in order. */
function messages<Message extends { readonly type: string }>(
  variants: {
    [Each in Message as Each["type"]]: { [Name in Exclude<keyof Each, "type">]: wire.Codec<Each[Name]> };
  },
): wire.Codec<Message>;
function messages(
  variants: Record<string, Record<string, wire.Codec<unknown>>>,
): wire.Codec<{ readonly type: string }> {
  const head = { layout: LAYOUT, type: wire.oneOf(Object.keys(variants)) };
  const rowOf = ({ type }: { readonly type: string }) => wire.row({ ...head, ...variants[type] });
  return {
    encode: (message) => rowOf(message).encode({ layout: VERSION, ...message }),
    decode(data) {
      const { layout: _, ...message } = rowOf(wire.row(head).decode(data)).decode(data);
      return message;
    },
  };
}

/** What an acceptor remembers over a restart, as bytes. */
export function encodeAcceptorState({ promised, accepted, decided }: AcceptorState): Uint8Array {
  return encodeValue(ACCEPTOR.encode([VERSION, promised, accepted, decided]));
}

/** Throws `WireError`. */
export function decodeAcceptorState(bytes: Uint8Array): AcceptorState {
  const data = decodeValue(bytes);
  // A missing field must not be read as a promise that was never given.
  if (!Array.isArray(data) || data.length !== 4) wire.refuse("the four fields of an acceptor");
  const [, promised, accepted, decided] = ACCEPTOR.decode(data);
  return { promised, accepted, decided };
}
