/** Identities of members for the tests of gossip. */
import { type NodeId, nodeId, randomBootNonce, randomNodeId } from "../../../src/foundation/base/ids.ts";
import type { Random } from "../../../src/foundation/base/random.ts";
import type { MemberMeta } from "../../../src/network/swim/member.ts";

/** The node id whose number is `value`. */
export function idOf(value: number): NodeId {
  return nodeId(value.toString(16).padStart(16, "0"));
}

/** Complete metadata with the given parts. */
export function metaOf(random: Random, given: Partial<MemberMeta> = {}): MemberMeta {
  return {
    id: randomNodeId(random),
    nonce: randomBootNonce(random),
    address: { host: "10.0.0.1", port: 7_946 },
    respPort: 6_380,
    httpPort: 7_980,
    name: "",
    zone: "",
    weight: 1,
    protocolMin: 1,
    protocolMax: 1,
    clusterId: null,
    reluctant: false,
    ...given,
  };
}
