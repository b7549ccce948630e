/**
 * What two nodes say to each other about messages: the bodies of MESSAGES frames. A node tells over its own link what its clients listen to, and is
 * sent the messages back on that link: a link that breaks ends both, and the next one begins with nothing.
 */
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Message } from "./listeners.ts";
import { type ChannelKind, TOPIC_KINDS, type Topic } from "./topic-table.ts";

/** From who listens: topics with their listeners, and the number of the change up to which this is all. */
export const OP_LISTENERS = 1;
/** Back: the number is known. */
export const OP_KNOWN = 2;
/** Back: a {@link Message}. */
export const OP_MESSAGE = 3;

// Between a client and a member. A request id follows each of these, and messages return as OP_MESSAGE.
/** A {@link Message}. */
export const OP_PUBLISH = 4;
/** The number of topics, and the topics. */
export const OP_SUBSCRIBE = 5;
export const OP_UNSUBSCRIBE = 6;
/** Response: the number of subscribers, or 0 when a subscription has started. */
export const OP_DONE = 7;
/** Response, or the end of a subscription: an error. */
export const OP_FAILED = 8;

// Between members, for the messages of scripts and transactions.
/** From the node with subscribers: a `LogRead`. */
export const OP_LOG_READ = 9;
/** From the node with subscribers: a shard whose held read is to be answered now. */
export const OP_LOG_HURRY = 10;
/** The id of a read, one {@link Message} of its response, and the sequence of its entry. */
export const OP_LOG_MESSAGE = 11;
/** A `LogResponse`. */
export const OP_LOG_RESPONSE = 12;
/** From a publisher's node: an id, a shard and a log index. {@link OP_CONFIRMED} returns the id when the messages up to there are delivered. */
export const OP_CONFIRM = 13;
export const OP_CONFIRMED = 14;

/** A member tells a client for how many milliseconds its subscriptions are live. */
export const OP_LIVE = 15;

// Between members. @see gaps/gap-detector.ts
/** From the node with subscribers: the number of the last plain message that it has of this sender. */
export const OP_CHECK_GAP = 16;
/** Back, after the first check on a link: the number of a message, and the {@link Message}. */
export const OP_NUMBERED_MESSAGE = 17;
/** Back: a `GapReport`. */
export const OP_GAP_REPORT = 18;

/** What all subscriptions of one client may take, by {@link topicBytes}. */
export const CLIENT_TOPIC_BYTES_MAX = 16 * 1024 * 1024;
const OBJECT_BYTES = 128;

/** About the memory that a subscription takes on its member. */
export function topicBytes(topics: readonly Topic[]): number {
  return topics.reduce((bytes, { name }) => bytes + name.length + OBJECT_BYTES, OBJECT_BYTES);
}

export function writeTopic(writer: ByteWriter, { kind, name }: Topic, listeners: number): void {
  writer.u8(TOPIC_KINDS.indexOf(kind));
  writer.latin1(name);
  writer.varint(listeners);
}

/** Throws `WireError`. */
export function readTopic(reader: ByteReader): readonly [topic: Topic, listeners: number] {
  const kind = TOPIC_KINDS[reader.u8()];
  if (kind === undefined) throw new WireError("unknown kind of topic", reader.offset);
  return [{ kind, name: reader.latin1() }, reader.varint()];
}

export function writeMessage(writer: ByteWriter, { kind, channel, text }: Message): void {
  writer.u8(TOPIC_KINDS.indexOf(kind));
  writer.latin1(channel);
  writer.latin1(text);
}

/** Throws `WireError`. */
export function readMessage(reader: ByteReader): Message {
  const kind = TOPIC_KINDS[reader.u8()];
  if (!isChannelKind(kind)) throw new WireError("unknown kind of channel", reader.offset);
  return { kind, channel: reader.latin1(), text: reader.latin1() };
}

function isChannelKind(kind: string | undefined): kind is ChannelKind {
  return kind === "channel" || kind === "shard-channel";
}
