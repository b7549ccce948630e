/** The queries about the jobs of a stream group. They need `SINCE.jobQueues`. */
import { readKey, readValue, writeKey, writeValue } from "../../../foundation/base/field-codec.ts";
import { idAfter, parseId } from "../../store/collections/stream-id.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { DEAD_CONSUMER, dueMsOf, firstDueConsumer } from "../jobs/job-consumers.ts";
import { streamAt } from "../jobs/stream-at.ts";
import { askedAtMs, peek } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { ErrorReply } from "../reply.ts";
import { GUARD_FAILED } from "../transactions/refusals.ts";

/** Reply: 1 if the job is pending for `consumer` with this count, and otherwise {@link GUARD_FAILED}. */
export interface JobHeldQuery {
  readonly type: "job-held";
  readonly key: string;
  readonly group: string;
  readonly consumer: string;
  readonly id: string;
  readonly deliveries: number;
}

/** Reply: the numbers `[waiting, running, delayed, dead]`, or a fault. */
export interface GroupCountsQuery {
  readonly type: "group-counts";
  readonly key: string;
  readonly group: string;
  /** The id after which the group would start if it does not exist. */
  readonly from: string;
}

/** A character that sorts behind every id. */
const END = "\u0100";

export const jobHeldQuery: QuerySpec<JobHeldQuery> = {
  type: "job-held",
  tag: 83,
  uses: false,
  write(writer, { key, group, consumer, id, deliveries }) {
    writeKey(writer, key);
    for (const text of [group, consumer, id]) writeValue(writer, text);
    writer.varint(deliveries);
  },
  read: (reader) => ({
    type: "job-held",
    key: readKey(reader),
    group: readValue(reader),
    consumer: readValue(reader),
    id: readValue(reader),
    deliveries: reader.varint(),
  }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key, group, consumer, id: text, deliveries }, nowMs) {
    const found = peek(shard, key, nowMs);
    if (found instanceof ExpiredFirst) return found;
    const [stream, id] = [streamAt(shard, key), parseId(text)];
    const pending =
      id === null || stream instanceof ErrorReply ? undefined : stream?.groups.findPending(group, id);
    return pending?.consumer === consumer && pending.deliveries === deliveries ? 1 : GUARD_FAILED;
  },
};

export const groupCountsQuery: QuerySpec<GroupCountsQuery> = {
  type: "group-counts",
  tag: 84,
  uses: false,
  write(writer, { key, group, from }) {
    writeKey(writer, key);
    for (const text of [group, from]) writeValue(writer, text);
  },
  read: (reader) => ({
    type: "group-counts",
    key: readKey(reader),
    group: readValue(reader),
    from: readValue(reader),
  }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard }, { key, group, from }, nowMs) {
    const found = peek(shard, key, nowMs);
    if (found instanceof ExpiredFirst) return found;
    const stream = streamAt(shard, key);
    if (stream === undefined || stream instanceof ErrorReply) return stream ?? [0, 0, 0, 0];
    const { groups, entries } = stream;
    const next = idAfter(groups.find(group)?.lastId ?? parseId(from) ?? stream.lastId);
    const wallMs = shard.epochMs + askedAtMs(shard, nowMs);
    let [due, delayed] = [0, 0];
    for (
      let owner = firstDueConsumer(stream, group);
      owner !== undefined;
      owner = firstDueConsumer(stream, group, `${owner}\0`)
    ) {
      if (dueMsOf(owner) > wallMs) delayed += groups.pendingCount(group, owner);
      else due += groups.pendingCount(group, owner);
    }
    const dead = groups.pendingCount(group, DEAD_CONSUMER);
    const unread = next === null ? 0 : entries.countRange(next, END);
    return [unread + due, groups.pendingCount(group) - due - delayed - dead, delayed, dead];
  },
};
