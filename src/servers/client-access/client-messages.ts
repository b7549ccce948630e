/** Publishes and subscribes for one `CremaClient` connection, under the ACL rules of its user if it has one. */
import { CremaError } from "../../foundation/base/errors.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Backlogs } from "../../foundation/scheduler/backlogs.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../network/transport/format/frame-types.ts";
import { writeCremaError } from "../../network/transport/format/rpc-codec.ts";
import type { Listener, Message } from "../../requests/pubsub/listeners.ts";
import {
  CLIENT_TOPIC_BYTES_MAX,
  OP_DONE,
  OP_FAILED,
  OP_LIVE,
  OP_PUBLISH,
  OP_SUBSCRIBE,
  OP_UNSUBSCRIBE,
  readMessage,
  readTopic,
  topicBytes,
} from "../../requests/pubsub/message-frames.ts";
import { MessageQueue, messageBytes } from "../../requests/pubsub/message-queue.ts";
import type { Publisher, PublisherTurns } from "../../requests/pubsub/publisher-turns.ts";
import type { PubSubApi } from "../../requests/pubsub/pubsub-api.ts";
import type { Topic } from "../../requests/pubsub/topic-table.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import { denialText, needsChannel } from "./request-rights.ts";

/** Beyond this, messages are published without waiting. */
const HELD_BYTES_MAX = 1024 * 1024;

interface Subscription extends Listener {
  readonly topics: readonly Topic[];
}

export class ClientMessages implements Publisher {
  readonly #messages: PubSubApi;
  readonly #turns: PublisherTurns;
  readonly #channel: Channel;
  readonly #queue: MessageQueue;
  readonly #subscriptions = new Map<number, Subscription>();
  /** A frame that a full link drops is not repeated, because the previous confirmation expires by itself. */
  readonly #sendLiveness = (): void => {
    const writer = this.#channel.beginFrame(FRAME_MESSAGES, "light");
    if (writer === null) return;
    writer.u8(OP_LIVE);
    writer.varint(this.#messages.liveness.remainingMs);
    this.#channel.endFrame();
  };
  /** The messages that wait to be published, by the ids of their calls, oldest first. */
  readonly #held = new Map<number, Message>();
  #heldBytes = 0;
  #topicBytes = 0;

  constructor(messages: PubSubApi, turns: PublisherTurns, channel: Channel, backlogs: Backlogs) {
    this.#messages = messages;
    this.#turns = turns;
    this.#channel = channel;
    this.#queue = new MessageQueue(
      channel,
      backlogs.open(() => this.#cutOff()),
    );
  }

  /** Handles a pub/sub frame from the client. Throws `WireError` if it is malformed. */
  onFrame(body: Uint8Array): void {
    const reader = new ByteReader(body);
    const operation = reader.u8();
    const id = reader.varint();
    // A subscription must neither get an earlier message, nor miss one that was published before its end.
    if (operation !== OP_PUBLISH) this.#publishHeld(true);
    if (operation === OP_PUBLISH && !this.#held.has(id)) this.#publish(id, readMessage(reader));
    else if (operation === OP_UNSUBSCRIBE) this.#unsubscribe(id);
    else if (operation === OP_SUBSCRIBE && !this.#subscriptions.has(id))
      this.#subscribe(id, this.#readTopics(reader));
    else throw new WireError("unexpected pub/sub operation", 0);
  }

  advance(): void {
    this.#publishHeld(false);
  }

  drained(): void {
    this.#queue.drained();
  }

  close(): void {
    this.#queue.close();
    this.#unsubscribeAll();
    this.#publishHeld(true);
  }

  #unsubscribeAll(): void {
    for (const id of this.#subscriptions.keys()) this.#unsubscribe(id);
  }

  #publish(id: number, message: Message): void {
    if (message.text.length > VALUE_BYTES_MAX) throw new WireError("message too large", 0);
    const denial = this.#denialOf("publish", { kind: message.kind, name: message.channel });
    if (denial !== null) {
      this.#respond(id, denial);
      return;
    }
    this.#held.set(id, message);
    this.#heldBytes += messageBytes(message);
    this.#publishHeld(this.#heldBytes > HELD_BYTES_MAX);
  }

  /** Publishes the held messages in order, at the pace at which they are delivered. A forced call does not wait. */
  #publishHeld(isForced: boolean): void {
    for (const [id, message] of this.#held) {
      if (!isForced && this.#turns.holdsBack(this)) return;
      this.#held.delete(id);
      this.#heldBytes -= messageBytes(message);
      const subscribers = this.#messages.publish(message);
      this.#respond(id, subscribers);
      this.#turns.published(subscribers);
    }
  }

  #readTopics(reader: ByteReader): readonly Topic[] {
    const count = reader.varint();
    if (count * topicBytes([]) > CLIENT_TOPIC_BYTES_MAX) throw new WireError("too many topics", 0);
    const topics = Array.from({ length: count }, () => readTopic(reader)[0]);
    if (this.#topicBytes + topicBytes(topics) > CLIENT_TOPIC_BYTES_MAX)
      throw new WireError("too many topics", 0);
    return topics;
  }

  #subscribe(id: number, topics: readonly Topic[]): void {
    for (const topic of topics) {
      const denial = this.#denialOf(topic.kind === "pattern" ? "psubscribe" : "subscribe", topic);
      if (denial === null) continue;
      this.#respond(id, denial);
      return;
    }
    const subscription: Subscription = {
      topics,
      hear: (message, _, reached) => this.#forward(message, reached),
    };
    this.#subscriptions.set(id, subscription);
    this.#topicBytes += topicBytes(topics);
    for (const topic of topics) this.#messages.listen(topic, subscription);
    this.#messages.liveness.observers.add(this.#sendLiveness);
    if (this.#subscriptions.size === 1) this.#sendLiveness();
    this.#messages.whenKnown(() => this.#respond(id, 0));
  }

  #unsubscribe(id: number): void {
    const subscription = this.#subscriptions.get(id);
    if (subscription === undefined) return;
    this.#subscriptions.delete(id);
    if (this.#subscriptions.size === 0) this.#messages.liveness.observers.delete(this.#sendLiveness);
    this.#topicBytes -= topicBytes(subscription.topics);
    for (const topic of subscription.topics) this.#messages.leave(topic, subscription);
  }

  /** Sends a message once, however many subscriptions match. The client matches it again. */
  #forward(message: Message, reached: Set<object>): void {
    if (reached.has(this)) return;
    reached.add(this);
    if (!this.#queue.add(message)) this.#cutOff();
  }

  #cutOff(): void {
    const error = new CremaError("CREMA_WATCH_LAGGED", "the client receives messages too slowly", {
      retryable: true,
    });
    for (const id of this.#subscriptions.keys()) this.#respond(id, error);
    this.#unsubscribeAll();
    this.#queue.cutOff();
  }

  #denialOf(command: string, { kind, name }: Topic): CremaError | null {
    if (kind === "shard-channel" || name.length > KEY_BYTES_MAX) throw new WireError("invalid channel", 0);
    const { login } = this.#channel.terms;
    if (login === undefined) return null;
    const denial = needsChannel(login.user, command, name, kind === "pattern");
    if (denial === null) return null;
    login.noteDenial();
    return new CremaError("CREMA_NOT_ALLOWED", textFromBinary(denialText(login.user, denial)));
  }

  #respond(id: number, result: number | CremaError): void {
    const writer = this.#channel.beginFrame(FRAME_MESSAGES, "light");
    if (writer === null) {
      this.#channel.destroy(new CremaError("CREMA_BUSY", "the client does not read its responses"));
      return;
    }
    writer.u8(typeof result === "number" ? OP_DONE : OP_FAILED);
    writer.varint(id);
    if (typeof result === "number") writer.varint(result);
    else writeCremaError(writer, result);
    this.#channel.endFrame();
  }
}
