/**
 * Questions to other members and their answers, as EVENTUAL frames. Nothing here is sent twice: who gets no answer asks again, and whatever is
 * asked may be asked again.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { PendingCalls } from "../../foundation/scheduler/pending-calls.ts";
import { setStallTimer } from "../../foundation/scheduler/stall-timer.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_EVENTUAL } from "../../network/transport/format/frame-types.ts";
import type { LinkWaiter } from "../../network/transport/peer-link.ts";
import type { EventualMember } from "./owners.ts";
import type { RequestSpec } from "./questions.ts";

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
  /** All members, this one included; the same array as long as nothing changes. */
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

/** A response, or the promise of one that waits for the disk. The promise never rejects; with null, no response is sent. */
export type Answer<Response> = Response | Promise<Response | null>;

/** Serves one kind of request. */
type Handler<Request, Response> = (request: Request, from: NodeId) => Answer<Response>;

interface OpenQuestion {
  readonly channel: Channel;
  /** null: there will be no answer. */
  readonly done: (answer: ByteReader | null) => void;
}

export class Exchanges {
  readonly #node: EventualPeers;
  readonly #hear: (news: ByteReader) => void;
  readonly #handlers = new Map<number, { spec: RequestSpec; handler: Handler<never, unknown> }>();
  readonly #open = new PendingCalls<OpenQuestion>();
  #newsWaiting = 0;
  #closed = false;

  constructor(node: EventualPeers, hear: (news: ByteReader) => void) {
    this.#node = node;
    this.#hear = hear;
  }

  /** Serves the requests of `spec`. */
  handle<Request, Response>(
    spec: RequestSpec<unknown, unknown, Request, Response>,
    handler: NoInfer<Handler<Request, Response>>,
  ): void {
    this.#handlers.set(spec.kind, { spec, handler });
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

  /**
   * Resolves to the response, or to null without one. `use` converts the response at once, before the next frame changes the replica.
   * With `isTransfer`, the timeout is renewed while a slow frame crosses the link.
   */
  ask<Request, Response, Result = Response>(
    peer: NodeId,
    spec: RequestSpec<Request, Response, unknown, unknown>,
    request: NoInfer<Request>,
    {
      timeoutMs = ANSWER_TIMEOUT_MS,
      use,
      isTransfer,
    }: { timeoutMs?: number; use?: (response: Response) => Result; isTransfer?: boolean } = {},
  ): Promise<NoInfer<Result> | null> {
    return new Promise((resolve) => {
      this.#node.whenUp(peer, (channel) => {
        const id = this.#open.nextId();
        if (
          channel === null ||
          this.#closed ||
          !send(channel, QUESTION, id, (writer) => {
            writer.u8(spec.kind);
            spec.request.write(writer, request);
          })
        ) {
          resolve(null);
          return;
        }
        const done = (answer: ByteReader | null): void => {
          let result: unknown = null;
          try {
            if (answer === null) return;
            const response = spec.response.read(answer, request);
            result = use === undefined ? response : use(response);
          } finally {
            // A malformed response counts as none, and its error closes the link.
            resolve(result as Result | null);
          }
        };
        const movedAtMs = (): number => (isTransfer === true ? channel.movedAtMs : 0);
        const timer = setStallTimer(this.#node.clock, timeoutMs, movedAtMs, () =>
          this.#open.take(id)?.done(null),
        );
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
      this.#hear(reader);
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
    try {
      const { spec, handler } =
        this.#handlers.get(question.u8()) ?? question.fail("unknown eventual keyspace request");
      const answer = handler(spec.request.read(question) as never, channel.remote.node);
      if (answer instanceof Promise) {
        void answer.then((response: unknown) => {
          if (response !== null && !this.#closed)
            writeFrame(channel, ANSWER, id, (later) => spec.response.write(later, response));
        });
        channel.cancelFrame();
        return;
      }
      spec.response.write(writer, answer);
    } catch (error) {
      channel.cancelFrame();
      throw error;
    }
    channel.endFrame();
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
