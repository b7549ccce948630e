/**
 * Questions to other members and their answers, as EVENTUAL frames. Nothing here is sent twice: who gets no answer asks again, and whatever is
 * asked may be asked again.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { PendingCalls } from "../../foundation/scheduler/pending-calls.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_EVENTUAL } from "../../network/transport/format/frame-types.ts";
import type { LinkWaiter } from "../../network/transport/peer-link.ts";
import type { EventualMember } from "./owners.ts";

const ANSWER = 0;
const QUESTION = 1;
const NEWS = 2;

export const ANSWER_TIMEOUT_MS = 3_000;
/** A link on which more waits takes nothing more: Raft uses it, too. */
const LINK_BYTES_MAX = 4 * 1024 * 1024;
/** News that wait until a member is dialled. */
const NEWS_WAITING_MAX = 100;

export interface EventualPeers {
  readonly clock: Clock;
  readonly self: NodeId;
  /** All members, this one included; the same array as long as nothing changes. Only this one while some do not know of eventual keyspaces. */
  members(): readonly EventualMember[];
  /** This member and those that stop or leave with it. Default: only this one. */
  going?(): readonly NodeId[];
  /** False while the node has no cluster map, so that `members` names this node alone for lack of knowledge. */
  knowsMembers(): boolean;
  /** Calls `waiter` once, when the link to `peer` is up or the present attempt has failed; perhaps at once. */
  whenUp(peer: NodeId, waiter: LinkWaiter): void;
  /** Dials `peer` now if the link is down, though that was in vain before. */
  redial(peer: NodeId): void;
  /** Sends what was written in this turn now instead of at its end. */
  flush(): void;
}

/** An answer that has to wait for the disk. Resolves to the function that writes it, or to null to leave the question unanswered. Never rejects. */
export type DeferredAnswer = Promise<((answer: ByteWriter) => void) | null>;

/** Serves the others. Both throw `WireError` on damage. */
export interface Responder {
  /** Writes the answer and returns null, or defers it. `speaks`: the cluster version of the connection. */
  answer(from: NodeId, question: ByteReader, answer: ByteWriter, speaks: number): DeferredAnswer | null;
  hear(news: ByteReader): void;
}

interface OpenQuestion {
  readonly channel: Channel;
  /** null: there will be no answer. */
  readonly done: (answer: ByteReader | null) => void;
}

export class Exchanges {
  readonly #node: EventualPeers;
  readonly #responder: Responder;
  readonly #open = new PendingCalls<OpenQuestion>();
  #newsWaiting = 0;
  #closed = false;

  constructor(node: EventualPeers, responder: Responder) {
    this.#node = node;
    this.#responder = responder;
  }

  /** Sends news, which are records, to `peer`, if there is a link with room, or soon will be. */
  tell(peer: NodeId, news: Uint8Array): void {
    if (this.#newsWaiting >= NEWS_WAITING_MAX) return;
    this.#newsWaiting++;
    this.#node.whenUp(peer, (channel) => {
      this.#newsWaiting--;
      if (channel !== null && !this.#closed) send(channel, NEWS, 0, (writer) => writer.raw(news));
    });
  }

  /** The cluster version of the connection to `peer`; null if it cannot be reached. */
  versionOf(peer: NodeId): Promise<number | null> {
    return new Promise((resolve) =>
      this.#node.whenUp(peer, (channel) => resolve(channel === null ? null : channel.terms.protocol)),
    );
  }

  /** What `read` makes of the answer; null without one. `needs` is the cluster version that the peer must speak. */
  ask<Answer>(
    peer: NodeId,
    write: (writer: ByteWriter, speaks: number) => void,
    read: (answer: ByteReader) => Answer,
    {
      timeoutMs = ANSWER_TIMEOUT_MS,
      needs = 0,
    }: { readonly timeoutMs?: number; readonly needs?: number } = {},
  ): Promise<Answer | null> {
    return new Promise((resolve) => {
      this.#node.whenUp(peer, (channel) => {
        const id = this.#open.nextId();
        if (
          channel === null ||
          this.#closed ||
          channel.terms.protocol < needs ||
          !send(channel, QUESTION, id, (writer) => write(writer, channel.terms.protocol))
        ) {
          resolve(null);
          return;
        }
        const done = (answer: ByteReader | null): void => {
          if (answer === null) resolve(null);
          else resolve(readOr(answer, read, () => resolve(null)));
        };
        const timer = this.#node.clock.setTimer(timeoutMs, () => this.#open.take(id)?.done(null));
        this.#open.add(id, { channel, done }, timer);
      });
    });
  }

  /** An EVENTUAL frame from a peer. Throws `WireError` on damage. */
  onFrame(channel: Channel, body: Uint8Array): void {
    const reader = new ByteReader(body);
    const kind = reader.u8();
    const id = reader.varint();
    if (kind === ANSWER) {
      if (this.#open.get(id)?.channel === channel) this.#open.take(id)?.done(reader);
    } else if (kind === QUESTION) {
      this.#answer(channel, id, reader);
    } else if (kind === NEWS) {
      this.#responder.hear(reader);
    } else {
      reader.fail("unknown kind of exchange");
    }
  }

  channelClosed(channel: Channel): void {
    for (const [id, question] of this.#open.entries())
      if (question.channel === channel) this.#open.take(id)?.done(null);
  }

  /** Whoever waits gets no answer. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const [id] of this.#open.entries()) this.#open.take(id)?.done(null);
  }

  #answer(channel: Channel, id: number, question: ByteReader): void {
    const writer = channel.beginFrame(FRAME_EVENTUAL);
    if (writer === null) return;
    writer.u8(ANSWER);
    writer.varint(id);
    let deferred: DeferredAnswer | null;
    try {
      deferred = this.#responder.answer(channel.remote.node, question, writer, channel.terms.protocol);
    } catch (error) {
      channel.cancelFrame();
      throw error;
    }
    if (deferred === null) {
      channel.endFrame();
      return;
    }
    channel.cancelFrame();
    void deferred.then((write) => {
      if (write !== null && !this.#closed) writeFrame(channel, ANSWER, id, write);
    });
  }
}

/** A damaged answer is none, and closes the link. */
function readOr<Answer>(
  reader: ByteReader,
  read: (answer: ByteReader) => Answer,
  damaged: () => void,
): Answer {
  try {
    return read(reader);
  } catch (error) {
    damaged();
    throw error;
  }
}

function send(channel: Channel, kind: number, id: number, write: (writer: ByteWriter) => void): boolean {
  return channel.bufferedBytes <= LINK_BYTES_MAX && writeFrame(channel, kind, id, write);
}

function writeFrame(
  channel: Channel,
  kind: number,
  id: number,
  write: (writer: ByteWriter) => void,
): boolean {
  const writer = channel.beginFrame(FRAME_EVENTUAL);
  if (writer === null) return false;
  writer.u8(kind);
  writer.varint(id);
  write(writer);
  channel.endFrame();
  return true;
}
