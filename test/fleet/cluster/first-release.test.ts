/** The map, its commands and the founding promises that release 0.1.0 has stored are read. The bytes here were made by that release. */

import { expect, it } from "vitest";
import {
  decodeMap,
  decodeMapCommand,
  encodeMap,
  encodeMapCommand,
} from "../../../src/fleet/cluster/cluster-codec.ts";
import { decodeAcceptorState } from "../../../src/fleet/cluster/founding/codec.ts";
import type { FoundingValue } from "../../../src/fleet/cluster/founding/messages.ts";
import type { MapCommand } from "../../../src/fleet/cluster/map-command.ts";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { CLUSTER, identityOf, idOf, mapOf } from "./example-map.ts";

const MEMBERS = [1, 2, 3, 4].map(
  (number) =>
    `000000000000000${number}b00000000000000${number}0831302e302e302e3${number}1f0a066e6f64652d3${number}003ff000000000000018ec1f2c`,
);
const replicas = (...numbers: readonly number[]): string =>
  `0${numbers.length}${numbers.map((number) => `000000000000000${number}`).join("")}`;
const shard = (...numbers: readonly number[]): string => replicas(...numbers).repeat(2);

const MAP =
  `010101c1c1c1c1c1c1c1c10300${replicas(1, 2, 3)}0003${MEMBERS.slice(0, 3).join("0001")}0001` +
  `04${shard(1, 3, 2)}${shard(2, 3, 1)}${shard(3, 2, 1)}${shard(1, 2, 3)}`;

const COMMANDS: readonly [
  readonly [bytes: string, command: MapCommand],
  ...(readonly [bytes: string, command: MapCommand])[],
] = [
  [
    `0100${MEMBERS[3]}01b000000000000005`,
    { type: "add-member", member: identityOf(4), formerBoots: [identityOf(5).boot], speaks: 1 },
  ],
  [`0101${MEMBERS[1]}`, { type: "update-member", member: identityOf(2) }],
  [
    "01020000000000000002b00000000000000202",
    { type: "set-member-state", nodeId: idOf(2), boot: identityOf(2).boot, state: "draining" },
  ],
  ["01030000000000000002", { type: "remove-member", nodeId: idOf(2) }],
  [
    "0104010100000000000000010100030200000000000000010000000000000004",
    {
      type: "set-placement",
      shards: [{ shard: shardId(3), wanted: [idOf(1), idOf(4)] }],
      systemVoters: [idOf(1)],
    },
  ],
  ["010501", { type: "set-settings", settings: { rebalancePaused: true } }],
  [
    "0106010000000000000003010000010000000000000001010000000000000001",
    {
      type: "remove-lost",
      lost: [idOf(3)],
      shards: [{ shard: shardId(0), wanted: [idOf(1)] }],
      systemVoters: [idOf(1)],
    },
  ],
];

const FOUNDING: FoundingValue = {
  clusterId: CLUSTER,
  founder: idOf(1),
  voters: [identityOf(1), identityOf(2)],
  shardCount: 4,
  replicationFactor: 3,
  clusterVersion: 1,
};
const ACCEPTOR =
  "94019201b030303030303030303030303030303031929201b03030303030303030303030303030303195b06331633163" +
  "3163316331633163316331b0303030303030303030303030303030319299b030303030303030303030303030303031b0" +
  "62303030303030303030303030303031a831302e302e302e31cd1f0aa66e6f64652d31a001cd18eccd1f2c99b0303030" +
  "30303030303030303030303032b062303030303030303030303030303032a831302e302e302e32cd1f0aa66e6f64652d" +
  "32a001cd18eccd1f2c0403c0";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const bytes = (text: string): Uint8Array => Buffer.from(text, "hex");

it("a map of the first release is read, and stored again alike", () => {
  const map = mapOf(3, 4, 3, 1);
  expect(decodeMap(bytes(MAP))).toEqual(map);
  expect(hex(encodeMap(map))).toBe(MAP);
});

it.each(COMMANDS)("%s is a command of the first release", (text, command) => {
  expect(decodeMapCommand(bytes(text))).toEqual(command);
  expect(hex(encodeMapCommand(command))).toBe(text);
});

it("a founding promise of the first release is read", () => {
  const ballot = { round: 1, nodeId: idOf(1) };
  expect(decodeAcceptorState(bytes(ACCEPTOR))).toEqual({
    promised: ballot,
    accepted: { ballot, value: FOUNDING },
    decided: null,
  });
});
