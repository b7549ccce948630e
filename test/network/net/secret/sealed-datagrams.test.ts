import { randomBytes } from "node:crypto";
import { describe, expect, it } from "vitest";
import type { Address } from "../../../../src/foundation/base/address.ts";
import { clusterId, nodeId } from "../../../../src/foundation/base/ids.ts";
import { ClusterSecret } from "../../../../src/network/net/secret/cluster-secret.ts";
import { SealedDatagrams } from "../../../../src/network/net/secret/sealed-datagrams.ts";
import { PACKET_BODY_BYTES_MAX, PACKET_BYTES_MAX } from "../../../../src/network/swim/message-size.ts";
import { encodePacket } from "../../../../src/network/swim-codec/swim-codec.ts";
import type { Datagrams } from "../../../../src/network/transport/network.ts";

/** A network of one cable: whatever is sent is kept, and delivered by hand. */
class Cable implements Datagrams {
  readonly local: Address = { host: "10.0.0.1", port: 7946 };
  readonly sent: Uint8Array[] = [];
  onMessage: (from: Address, bytes: Uint8Array) => void = () => {};
  send(_to: Address, bytes: Uint8Array): void {
    this.sent.push(bytes);
  }
  close(): Promise<void> {
    return Promise.resolve();
  }
}

const newKey = (): string => randomBytes(32).toString("base64url");

function member(secret: string) {
  const cable = new Cable();
  const log: string[] = [];
  const parts = new ClusterSecret(secret, (_level, line) => log.push(line));
  const datagrams = new SealedDatagrams(cable, parts);
  const heard: Uint8Array[] = [];
  datagrams.onMessage = (_from, bytes) => heard.push(Buffer.from(bytes));
  return { cable, datagrams, heard, log };
}

function gossip(payload: Uint8Array): Uint8Array {
  const [id, cluster] = [nodeId("82ef140397ca04a7"), clusterId("a0ec74c5ca4a9c12")];
  const rumour = { type: "rumour", key: "k", version: 1, origin: id, payload } as const;
  return encodePacket({ sender: id, clusterId: cluster, messages: [rumour] });
}

const HERE: Address = { host: "10.0.0.2", port: 7946 };

describe("gossip under a secret", () => {
  it("reaches those who share it, whatever it says, and shows nothing of it on the way", () => {
    const key = newKey();
    const [one, other] = [member(key), member(`${newKey()}\n${key}`)];
    const said = [0, 1, 500, 1_000].map((length) => gossip(Buffer.alloc(length, "word")));
    for (const each of said) one.datagrams.send(HERE, each);
    for (const each of one.cable.sent) other.cable.onMessage(HERE, each);
    expect(other.heard).toEqual(said.map((each) => Buffer.from(each)));
    expect(Buffer.concat(one.cable.sent).includes("word")).toBe(false);
    expect(other.log).toEqual([]);
  });

  it("stays within the size of a datagram", () => {
    const { cable, datagrams } = member(newKey());
    datagrams.send(HERE, new Uint8Array(20 + PACKET_BODY_BYTES_MAX));
    expect(cable.sent[0]?.length).toBeLessThanOrEqual(PACKET_BYTES_MAX);
  });

  it("is not heard a second time, in whatever order it comes", () => {
    const key = newKey();
    const [one, other] = [member(key), member(key)];
    for (let n = 0; n < 600; n++) one.datagrams.send(HERE, gossip(Buffer.from([n & 255])));
    const shuffled = one.cable.sent.map((_, at, all) => all[at ^ 7] ?? new Uint8Array());
    for (const each of [...shuffled, ...one.cable.sent, ...shuffled]) other.cable.onMessage(HERE, each);
    expect(other.heard).toHaveLength(600);
  });

  it("is dropped when a single bit was changed, the header included", () => {
    const key = newKey();
    const [one, other] = [member(key), member(key)];
    one.datagrams.send(HERE, gossip(Buffer.from("word")));
    const [sealed = new Uint8Array()] = one.cable.sent;
    for (let bit = 0; bit < sealed.length * 8; bit++) {
      const changed = Buffer.from(sealed);
      changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      other.cable.onMessage(HERE, changed);
    }
    expect(other.heard).toEqual([]);
    other.cable.onMessage(HERE, sealed);
    expect(other.heard).toHaveLength(1);
  });

  it("of strangers is dropped, and said once who they are", () => {
    const ours = member(newKey());
    const theirs = member(newKey());
    theirs.datagrams.send(HERE, gossip(new Uint8Array()));
    const plain = gossip(new Uint8Array());
    for (const each of [...theirs.cable.sent, plain, plain, new Uint8Array(), randomBytes(40)])
      ours.cable.onMessage(HERE, each);
    expect(ours.heard).toEqual([]);
    expect(ours.log).toEqual(["refused 10.0.0.2: its gossip uses a different secret"]);
  });

  it("is heard in the clear for as long as the secret allows it", () => {
    const key = newKey();
    const [before, between, after] = [member(`plain\n${key}`), member(`${key}\nplain`), member(key)];
    before.datagrams.send(HERE, gossip(new Uint8Array()));
    between.datagrams.send(HERE, gossip(new Uint8Array()));
    for (const { cable } of [before, between, after]) {
      cable.onMessage(HERE, before.cable.sent[0] ?? new Uint8Array());
      cable.onMessage(HERE, between.cable.sent[0] ?? new Uint8Array());
    }
    expect([before, between, after].map(({ heard }) => heard.length)).toEqual([2, 2, 1]);
  });
});
