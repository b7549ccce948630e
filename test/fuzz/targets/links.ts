/** What nodes send each other: link frames with their codecs, gossip, and structured values. Only a `WireError` may be thrown. */
import { deepStrictEqual, equal } from "node:assert";
import * as fc from "fast-check";
import { encodeRaftMessage } from "../../../src/consensus/raft-codec/raft-codec.ts";
import { decodeMap, encodeMap } from "../../../src/fleet/cluster/cluster-codec.ts";
import { bootNonce } from "../../../src/foundation/base/ids.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { lz4Compress, lz4Decompress } from "../../../src/foundation/encoding/lz4.ts";
import { decodeValue, encodeValue } from "../../../src/foundation/encoding/value-codec.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import {
  decodePacket,
  decodeStateExchange,
  encodePacket,
  encodeStateExchange,
} from "../../../src/network/swim-codec/swim-codec.ts";
import { beginFrame, endFrame, FrameReader } from "../../../src/network/transport/format/frame.ts";
import {
  type Hello,
  NO_PROOF,
  readHello,
  readRefusal,
  readWelcome,
  writeHello,
} from "../../../src/network/transport/format/handshake-codec.ts";
import {
  readConfirmationResponse,
  requestConfirmation,
  serveConfirmation,
} from "../../../src/requests/routing/replica-reads/confirmation-frames.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { decodeReply, encodeReply } from "../../../src/storage/shard/reply-codec.ts";
import { decodeSessionOp, encodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { decodeQuery, encodeQuery } from "../../../src/storage/shard-codec/query-codec.ts";
import { FROM, messages, TO } from "../../consensus/raft-codec/raft-arbitraries.ts";
import { CLUSTER, mapOf } from "../../fleet/cluster/example-map.ts";
import { anyPacket, anyState } from "../../network/swim/arbitraries.ts";
import { sessionCommand } from "../../storage/shard-codec/command-arbitraries.ts";
import { query } from "../../storage/shard-codec/query-arbitraries.ts";
import { decodeRaftMessage } from "../../support/decoders.ts";
import { shown, survives } from "../inputs/checks.ts";
import { bytesOf, Dice, textOf } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

const PACK_WORDS =
  "\x91 \x81 \xdc \xdd \xdf \xdb \xc6 \xc7 \xc9 \xd4\x72 \xd4\x69 \xd6\xff \xd4\x42 \xc1 \xa9__proto__".split(
    " ",
  );

function written<T>(write: (writer: ByteWriter, value: T) => void): (value: T) => Uint8Array {
  return (value) => {
    const writer = new ByteWriter();
    write(writer, value);
    return writer.copy();
  };
}

const reading =
  <T>(read: (reader: ByteReader) => T) =>
  (bytes: Uint8Array) =>
    read(new ByteReader(bytes));

/** Checks a round trip of a valid value, then damages its bytes. */
function codec<T>(
  name: string,
  values: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
  words?: readonly string[],
) {
  return (dice: Dice): void => {
    const valid = textOf(encode(dice.sample(values)));
    equal(textOf(encode(decode(bytesOf(valid)))), valid, `${name} changes ${shown(valid)}`);
    for (let left = 30; left > 0; left--) {
      const input = dice.mutate(valid, words);
      survives(name, input, WireError, () => decode(bytesOf(input)));
    }
  };
}

const { reply } = fc.letrec<{ reply: Reply }>((tie) => ({
  reply: fc.oneof(
    { maxDepth: 6 },
    fc.oneof(fc.constant(null), fc.string(), fc.double({ noNaN: true })),
    fc.array(tie("reply"), { maxLength: 4 }),
  ),
}));
const hello: fc.Arbitrary<Hello> = fc.domain().map((host) => ({
  protocolMin: 1,
  protocolMax: 3,
  purpose: "bulk",
  identity: {
    node: FROM,
    boot: bootNonce("fedcba9876543210"),
    clusterId: CLUSTER,
    address: { host, port: 7946 },
    ...(host.length % 2 === 0 ? {} : { timeline: { beganAtMs: 1_800_000_000_000, id: "00000000000000f1" } }),
  },
  proof: NO_PROOF,
  expected: TO,
  release: "0.3.0",
}));
const structured = fc.anything({
  key: fc.stringMatching(/^[a-z]{1,4}$/),
  withDate: true,
  withBigInt: true,

  maxDepth: 3,
});

const CODECS = [
  codec("command", sessionCommand, written(encodeSessionOp), reading(decodeSessionOp)),
  codec("command, with SET kept encoded", sessionCommand, written(encodeSessionOp), (bytes) =>
    decodeSessionOp(new ByteReader(bytes), bytes),
  ),
  codec("query", query, written(encodeQuery), decodeQuery),
  codec("reply", reply, written(encodeReply), reading(decodeReply), ["\x07\x01", "\x07\xff\xff\x03", "\x06"]),
  codec("raft", messages, written(encodeRaftMessage), (bytes) => decodeRaftMessage(bytes, 0, FROM, TO)),
  codec("hello", hello, written(writeHello), reading(readHello)),
  codec("gossip packet", anyPacket, encodePacket, decodePacket),
  codec("gossip state", anyState, encodeStateExchange, decodeStateExchange),
  codec("cluster map", fc.constant(mapOf(3)), encodeMap, decodeMap, PACK_WORDS),
  codec(
    "value",
    structured.map((value) => decodeValue(encodeValue(value))),
    encodeValue,
    decodeValue,
    PACK_WORDS,
  ),
  codec(
    "lz4",
    fc.string({ minLength: 1 }).map((text): Uint8Array => bytesOf(text.repeat(20))),
    lz4Compress,
    (bytes) => lz4Decompress(bytes, 1_000_000),
  ),
];

/** The body of the frame that `send` writes to a channel. */
function frameBy(send): string {
  const writer = new ByteWriter();
  send({ remote: { node: FROM }, beginFrame: () => writer, endFrame() {} });
  return textOf(writer.copy());
}

function checkConfirmations(dice: Dice): void {
  const noReplicas = { group() {}, machine() {} };
  const respond = (body: string) =>
    frameBy((channel) => serveConfirmation(noReplicas, channel, bytesOf(body)));
  const [shard, ticket] = [dice.nextBelow(4_096), dice.nextU32()];
  const batch = { shard, count: 1, bytes: written(encodeQuery)(dice.sample(query)) };
  const request = frameBy((channel) => requestConfirmation(channel, batch, ticket, 3, dice.oneIn(2)));
  const response = respond(request);
  deepStrictEqual(readConfirmationResponse(bytesOf(response)), {
    shard,
    ticket,
    term: 0,
    index: 0,
    nowMs: 0,
  });
  for (let left = 30; left > 0; left--) {
    const [asked, told] = [dice.mutate(request), dice.mutate(response)];
    survives("confirmation request", asked, WireError, () => respond(asked));
    survives("confirmation response", told, WireError, () => readConfirmationResponse(bytesOf(told)));
  }
}

function framesOf(input: string, chunks: readonly Buffer[]): [number, string][] {
  const frames: [number, string][] = [];
  const reader = new FrameReader((type, body) => frames.push([type, textOf(body)]), 1_000_000);
  survives("frames", input, WireError, () => {
    for (const chunk of chunks) reader.push(chunk);
  });
  return frames;
}

export const target: Target = {
  name: "links",
  weight: 2,
  quickSeeds: 15,
  run(seed) {
    const dice = new Dice(seed);
    for (const check of CODECS) check(dice);
    checkConfirmations(dice);
    const frames = dice.list(8, (): [number, string] => [dice.nextBelow(256), dice.bytes(500)]);
    const writer = new ByteWriter();
    for (const [type, body] of frames) {
      const start = beginFrame(writer, type);
      writer.raw(bytesOf(body));
      endFrame(writer, start);
    }
    const valid = textOf(writer.copy());
    deepStrictEqual(framesOf(valid, dice.chunks(valid)), frames);
    for (let left = 10; left > 0; left--) {
      const input = dice.mutate(valid);
      deepStrictEqual(framesOf(input, dice.chunks(input)), framesOf(input, [bytesOf(input)]));
      const answer = dice.mutate(textOf(written(writeHello)(dice.sample(hello))).slice(dice.nextBelow(4)));
      for (const read of [readWelcome, readRefusal])
        survives(read.name, answer, WireError, () => read(new ByteReader(bytesOf(answer))));
    }
  },
};
