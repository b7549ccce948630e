import { describe, expect, test } from "vitest";
import { RaftOutbox } from "../../../src/consensus/host/raft-outbox.ts";
import type { RaftMessage } from "../../../src/consensus/raft/messages.ts";
import { readRaftMessage } from "../../../src/consensus/raft-codec/raft-codec.ts";
import { groupId, logIndex, nodeId, term } from "../../../src/foundation/base/ids.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteSlab } from "../../../src/foundation/encoding/byte-slab.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import type { FrameManner } from "../../../src/network/transport/frame-stream.ts";

const SELF = nodeId("1".repeat(16));
const PEER = nodeId("2".repeat(16));
const GROUP = groupId(3);
const envelope = { from: SELF, to: PEER, term: term(2) };

const heartbeat: RaftMessage = {
  type: "heartbeat",
  ...envelope,
  commit: logIndex(4),
  readRound: 7,
  quiesce: false,
};
const append = (entries: number): RaftMessage => ({
  type: "append-request",
  ...envelope,
  session: 1,
  previousIndex: logIndex(4),
  previousTerm: term(2),
  entries: Array.from({ length: entries }, (_, at) => ({
    kind: "noop",
    index: logIndex(5 + at),
    term: term(2),
  })),
  commit: logIndex(4),
});

/** A link that takes frames as long as it is `open`, and light ones as long as it is `ajar`. */
class Link {
  open = true;
  ajar = true;
  isBusy = false;
  readonly manners: FrameManner[] = [];
  readonly frames: Uint8Array[] = [];
  #writer = new ByteWriter();

  channel(): this {
    return this;
  }

  get isHeldUp(): boolean {
    return this.isBusy;
  }

  beginFrame(_type: number, manner: FrameManner): ByteWriter | null {
    if (!this.open && !(manner !== "usual" && this.ajar)) return null;
    this.manners.push(manner);
    this.#writer = new ByteWriter();
    return this.#writer;
  }

  endFrame(): void {
    this.frames.push(this.#writer.copy());
  }

  get messages(): readonly RaftMessage[] {
    return this.frames.flatMap((frame) => {
      const reader = new ByteReader(frame);
      const messages: RaftMessage[] = [];
      while (reader.remaining > 0) {
        expect(reader.varint()).toBe(GROUP);
        messages.push(readRaftMessage(reader, SELF, PEER, new ByteSlab()));
      }
      return messages;
    });
  }
}

describe("the outbox of all groups", () => {
  test.each([
    ["that is open takes everything", true, true, [append(2), heartbeat, append(0)]],
    ["on which much waits takes what has no entries", false, true, [heartbeat, append(0)]],
    ["on which very much waits, or that is closed, takes nothing", false, false, []],
  ] as const)("a link %s", (_name, open, ajar, expected) => {
    const link = new Link();
    Object.assign(link, { open, ajar });
    const counters = { messagesSent: 0, messagesDropped: 0 };
    const outbox = new RaftOutbox(link, counters);
    for (const message of [append(2), heartbeat, append(0)]) outbox.post(GROUP, message);
    outbox.sendAll();
    expect(link.messages).toEqual(expected);
    expect(counters).toEqual({ messagesSent: expected.length, messagesDropped: 3 - expected.length });
    // What was dropped is not kept.
    link.open = true;
    outbox.sendAll();
    expect(link.messages).toEqual(expected);
  });

  test("lets go ahead what depends on nothing before it, when something waits for the link", () => {
    const link = new Link();
    link.isBusy = true;
    const outbox = new RaftOutbox(link, { messagesSent: 0, messagesDropped: 0 });
    for (const message of [append(2), append(0), heartbeat]) outbox.post(GROUP, message);
    outbox.sendAll();
    expect(link.messages).toEqual([heartbeat, append(2), append(0)]);
    expect(link.manners).toEqual(["ahead", "usual"]);
  });
});
