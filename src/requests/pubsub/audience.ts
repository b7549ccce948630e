/** Another node that has subscribers: their topics, and the link on which that node is sent their messages. */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Message } from "../../foundation/base/message.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { type GapReport, type MissedChannel, writeGapReport } from "./gaps/gap-report.ts";
import { type ChannelName, RecentChannels } from "./gaps/recent-channels.ts";
import type { BacklogReader, SequencedMessage } from "./logged/backlog.ts";
import { failedResponse, type LogResponse, writeLogResponse } from "./logged/protocol.ts";
import { Receipts } from "./logged/receipts.ts";
import { OP_CONFIRM, OP_GAP_REPORT, OP_LOG_MESSAGE, OP_LOG_RESPONSE } from "./message-frames.ts";
import { MessageQueue } from "./message-queue.ts";
import { TopicTable } from "./topic-table.ts";

/** A receipt is requested after `perReceipt` direct messages, and paced publishers wait while `unconfirmedMax` have none. */
const PACE = Object.freeze({ perReceipt: 256, unconfirmedMax: 1_024 });

export class Audience implements BacklogReader {
  readonly line: MessageQueue;
  /** The number of its subscribers for each topic. */
  readonly topics = new TopicTable<number>();
  readonly receipts: Receipts;
  /** The number of direct messages that were sent to the node. `confirmed` counts those that no longer need a receipt. */
  sent = 0;
  confirmed = 0;
  /** The publishers that wait until the node is no longer far behind. */
  readonly paced: (() => void)[] = [];
  readonly #counters: { sent: number };
  /** The value of `sent` when the last receipt was requested. */
  #requested = 0;
  /** Whether the node has checked for a gap on this link, and so takes numbered messages and reports. */
  #isNumbered = false;
  /** The channels of the dropped messages whose report is still in the queue. */
  #dropped: RecentChannels | null = null;

  constructor(channel: Channel, clock: Clock, counters: { sent: number }) {
    this.line = new MessageQueue(channel);
    this.receipts = new Receipts(clock);
    this.#counters = counters;
  }

  get isReceiptDue(): boolean {
    return this.sent - this.#requested >= PACE.perReceipt;
  }

  /** Whether publishers should wait. A requested receipt always ends that. */
  get isFarBehind(): boolean {
    return this.#requested - this.confirmed >= PACE.unconfirmedMax;
  }

  receivers({ kind, channel }: Omit<Message, "text">): number {
    let count = 0;
    this.topics.forEachHearing(kind, channel, (each) => {
      count += each;
    });
    return count;
  }

  wants(message: Omit<Message, "text">): boolean {
    return this.receivers(message) > 0;
  }

  /** Sends a direct message. Returns false if it is lost, which the node is told. */
  send(message: Message, sequence: number): boolean {
    if (this.line.add(message, this.#isNumbered ? sequence : null)) return true;
    if (!this.#isNumbered) return false;
    const isReported = this.#dropped !== null;
    const dropped = this.#dropped ?? new RecentChannels();
    this.#dropped = dropped;
    dropped.note(message, sequence, 0);
    if (!isReported)
      this.#report(() => {
        this.#dropped = null;
        return { cause: "dropped", sequence, missed: this.#missedIn(dropped, 0, 0) };
      });
    return false;
  }

  /** Tells the node that it has all messages for its present topics that follow `sequence`. */
  tellPosition(sequence: number): void {
    if (this.#isNumbered) this.#report(() => ({ cause: "position", sequence, missed: [] }));
  }

  /** Responds to a check with those of the `published` channels that have a message after `receivedSequence`. */
  answerCheck(published: RecentChannels, receivedSequence: number, sequence: number, nowMs: number): void {
    this.#isNumbered = true;
    const missed = this.#missedIn(published, receivedSequence, nowMs);
    this.#report(() => ({ cause: "response", sequence, missed }));
  }

  #missedIn(channels: RecentChannels, afterSequence: number, nowMs: number): readonly MissedChannel[] {
    const { forgotten } = channels;
    const named = channels
      .all()
      .map(({ sequence, atMs, ...name }) => ({ name: name as ChannelName | null, sequence, atMs }));
    return [...named, ...(forgotten === null ? [] : [{ name: null, ...forgotten }])]
      .filter(({ name, sequence }) => sequence > afterSequence && (name === null || this.wants(name)))
      .map(({ name, sequence, atMs }) => ({ name, sequence, ageMs: nowMs - atMs }));
  }

  #report(reportOf: () => GapReport): void {
    this.line.addControl((writer) => {
      writer.u8(OP_GAP_REPORT);
      writeGapReport(writer, reportOf());
    });
  }

  respond(messages: readonly SequencedMessage[], response: LogResponse): void {
    const fits = messages.every(([message, sequence]) =>
      this.line.addFrame(message, (writer, body) => {
        writer.u8(OP_LOG_MESSAGE);
        writer.varint(response.id);
        body.writeTo(writer);
        writer.varint(sequence);
      }),
    );
    if (fits) this.#counters.sent += messages.length;
    this.line.addControl((writer) => {
      writer.u8(OP_LOG_RESPONSE);
      writeLogResponse(writer, fits ? response : failedResponse(response.id, "refused"));
    });
  }

  /** Calls `done` when the node has delivered all direct messages so far, and the messages of `shard` up to `index`. */
  confirm(shard: ShardId, index: number, done: () => void): void {
    const { sent } = this;
    this.#requested = sent;
    const request = (id: number): void =>
      this.line.addControl((writer) => {
        writer.u8(OP_CONFIRM);
        for (const field of [id, shard, index]) writer.varint(field);
      });
    this.receipts.expect(request, () => {
      this.confirmed = Math.max(this.confirmed, sent);
      done();
      if (!this.isFarBehind) for (const caughtUp of this.paced.splice(0)) caughtUp();
    });
  }
}
