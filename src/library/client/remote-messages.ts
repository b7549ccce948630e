/**
 * Publish and subscribe for a client. Everything goes through one member, which keeps the client's messages in order. When that connection
 * ends, subscriptions continue on another member. A message that may have been sent is never sent again.
 */

import { RETRY_MS } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { PendingCalls } from "../../foundation/scheduler/pending-calls.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../network/transport/format/frame-types.ts";
import { readCremaError } from "../../network/transport/format/rpc-codec.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";
import { Listeners, type Message } from "../../requests/pubsub/listeners.ts";
import { Liveness } from "../../requests/pubsub/liveness.ts";
import {
  CLIENT_TOPIC_BYTES_MAX,
  OP_DONE,
  OP_FAILED,
  OP_LIVE,
  OP_MESSAGE,
  OP_PUBLISH,
  OP_SUBSCRIBE,
  OP_UNSUBSCRIBE,
  readMessage,
  topicBytes,
  writeMessage,
  writeTopic,
} from "../../requests/pubsub/message-frames.ts";
import { LINK_BYTES_MAX } from "../../requests/pubsub/message-queue.ts";
import type { Topic } from "../../requests/pubsub/topic-table.ts";
import type { MessageRoute } from "../api/message-api.ts";
import type { SubscriptionReader } from "../api/subscription.ts";

const PUBLICATIONS_MAX = 100_000;
/** Further messages wait here, because the member holds those that it cannot publish yet. */
const UNANSWERED_MAX = 1_024;

export interface RemoteMessagesDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly links: PeerLinks;
  readonly requestTimeoutMs: number;
  members(): readonly NodeId[];
  /** Moves the members in the zone of the client to the front. */
  readonly zoneFirst?: (members: readonly NodeId[]) => readonly NodeId[];
}

interface Publication {
  readonly message: Message;
  resolve(subscribers: number): void;
  reject(error: CremaError): void;
}

export class RemoteMessages implements MessageRoute {
  readonly isRemote = true;
  readonly #liveness: Liveness;
  readonly #deps: RemoteMessagesDeps;
  readonly #listeners = new Listeners();
  readonly #publications = new PendingCalls<Publication>();
  /** Subscriptions take their ids from the same sequence as publications. */
  readonly #subscriptions = new Map<
    number,
    { readonly topics: readonly Topic[]; readonly reader: SubscriptionReader }
  >();
  /** The ids of unsent calls, in order. An id that is in neither table stands for an unsubscription. */
  readonly #unsent = new Set<number>();
  #topicBytes = 0;
  #channel: Channel | null = null;
  #retry: Timer | null = null;
  #refusal: CremaError | null = null;

  constructor(deps: RemoteMessagesDeps) {
    this.#deps = deps;
    this.#liveness = new Liveness(deps.clock);
  }

  publish(message: Message): Promise<number> {
    if (this.#refusal !== null) throw this.#refusal;
    if (this.#publications.size >= PUBLICATIONS_MAX)
      throw new CremaError("CREMA_BUSY", `${PUBLICATIONS_MAX} messages are being published`, {
        retryable: true,
      });
    const { clock, links, requestTimeoutMs } = this.#deps;
    const id = this.#publications.nextId();
    return new Promise((resolve, reject) => {
      const timer = clock.setTimer(requestTimeoutMs, () => {
        this.#abandon(id, new CremaError("CREMA_TIMEOUT", "publishing timed out", { retryable: true }));
        if (this.#channel !== null) links.doubt(this.#channel.remote.node);
      });
      this.#publications.add(id, { message, resolve, reject }, timer);
      this.#enqueue(id);
    });
  }

  subscribe(topics: readonly Topic[], reader: SubscriptionReader): () => void {
    const bytes = topicBytes(topics);
    if (this.#refusal !== null || this.#topicBytes + bytes > CLIENT_TOPIC_BYTES_MAX) {
      reader.fail(
        this.#refusal ?? new CremaError("CREMA_BUSY", "this client subscribes to too many channels"),
      );
      return () => {};
    }
    const id = this.#publications.nextId();
    this.#topicBytes += bytes;
    this.#subscriptions.set(id, { topics, reader });
    for (const topic of topics) this.#listeners.add(topic, reader);
    this.#enqueue(id);
    return () => {
      this.#topicBytes -= bytes;
      this.#subscriptions.delete(id);
      for (const topic of topics) this.#listeners.remove(topic, reader);
      if (!this.#unsent.delete(id)) this.#enqueue(id);
    };
  }

  /** Sends as much as the connection takes. Call it when a link is up or has drained. */
  flush(): void {
    if (this.#unsent.size === 0 || this.#refusal !== null) return;
    this.#channel ??= this.#chooseChannel();
    for (const id of this.#unsent) {
      if (this.#publications.size - this.#unsent.size >= UNANSWERED_MAX) break;
      if (this.#channel === null || !this.#send(this.#channel, id)) break;
      this.#unsent.delete(id);
    }
    if (this.#unsent.size === 0) return;
    this.#retry ??= this.#deps.clock.setTimer(RETRY_MS.request, () => {
      this.#retry = null;
      this.flush();
    });
  }

  /** Handles a pub/sub frame from the member. Throws `WireError` if it is malformed. */
  onFrame(body: Uint8Array): void {
    const reader = new ByteReader(body);
    const operation = reader.u8();
    if (operation === OP_MESSAGE) this.#listeners.deliver(readMessage(reader));
    else if (operation === OP_DONE) this.#succeed(reader.varint(), reader.varint());
    else if (operation === OP_FAILED) this.#fail(reader.varint(), readCremaError(reader));
    else if (operation !== OP_LIVE) throw new WireError("unknown pub/sub operation", 0);
    else if (this.#refusal === null) this.#liveness.confirm(this.#deps.clock.nowMs() + reader.varint());
  }

  channelClosed(channel: Channel): void {
    if (channel !== this.#channel) return;
    this.#channel = null;
    this.#liveness.revoke();
    const error = new CremaError("CREMA_UNREACHABLE", "the connection closed while publishing", {
      retryable: true,
    });
    for (const [id] of this.#publications.entries()) if (!this.#unsent.has(id)) this.#abandon(id, error);
    this.#unsent.clear();
    for (const [id] of [...this.#subscriptions, ...this.#publications.entries()]) this.#unsent.add(id);
    this.flush();
  }

  /** Fails pending and later calls with `error`, until it is called with null. */
  bar(error: CremaError | null): void {
    this.#refusal = error;
    if (error === null) return;
    this.#liveness.revoke();
    this.#retry?.cancel();
    this.#retry = null;
    for (const [id] of this.#publications.entries()) this.#abandon(id, error);
    for (const { reader } of this.#subscriptions.values()) reader.fail(error);
  }

  close(): void {
    this.bar(new CremaError("CREMA_CLOSED", "the client is closed"));
  }

  #enqueue(id: number): void {
    this.#unsent.add(id);
    this.flush();
  }

  /** Returns the channel to a random member, preferably a connected one in the client's zone. Returns null while it is being dialled. */
  #chooseChannel(): Channel | null {
    const { links, random } = this.#deps;
    const shuffled = random.shuffle([...this.#deps.members()]);
    const members = this.#deps.zoneFirst?.(shuffled) ?? shuffled;
    const member = members.find((node) => links.isUp(node)) ?? members[0];
    return member === undefined ? null : links.channel(member);
  }

  #send(channel: Channel, id: number): boolean {
    const writer = channel.bufferedBytes < LINK_BYTES_MAX ? channel.beginFrame(FRAME_MESSAGES) : null;
    if (writer === null) return false;
    const message = this.#publications.get(id)?.message;
    const topics = this.#subscriptions.get(id)?.topics;
    writer.u8(message !== undefined ? OP_PUBLISH : topics !== undefined ? OP_SUBSCRIBE : OP_UNSUBSCRIBE);
    writer.varint(id);
    if (message !== undefined) writeMessage(writer, message);
    if (topics !== undefined) writer.varint(topics.length);
    for (const topic of topics ?? []) writeTopic(writer, topic, 1);
    channel.endFrame();
    return true;
  }

  #succeed(id: number, subscribers: number): void {
    this.#publications.take(id)?.resolve(subscribers);
    this.#subscriptions.get(id)?.reader.begin(this.#liveness);
    if (this.#publications.size - this.#unsent.size <= UNANSWERED_MAX / 2) this.flush();
  }

  #fail(id: number, error: CremaError): void {
    this.#publications.take(id)?.reject(error);
    this.#subscriptions.get(id)?.reader.fail(error);
  }

  /** Fails a publication that has no response. */
  #abandon(id: number, { code, message, retryable }: CremaError): void {
    const ambiguous = !this.#unsent.delete(id);
    this.#publications.take(id)?.reject(new CremaError(code, message, { retryable, ambiguous }));
  }
}
