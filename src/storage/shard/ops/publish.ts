import { readKey, readValue, writeKey, writeValue } from "../../../foundation/base/field-codec.ts";
import type { Message } from "../../../foundation/base/message.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";

/** A step of a transaction that publishes a message at its place in the log. Reply: null. Needs `STORED_SINCE.loggedMessages`. */
export interface PublishOp extends Message {
  readonly type: "publish";
  /** The first key of the transaction. The step locks this key and follows it through splits and merges, but does not change it. */
  readonly key: string;
}

const PUBLISH = 113;

export const publishOp: LogOpSpec<PublishOp> = {
  type: "publish",
  tags: [PUBLISH],
  applied: "once",
  write(writer, { key, kind, channel, text }) {
    writer.u8(PUBLISH);
    writeKey(writer, key);
    writer.bool(kind === "channel");
    writeValue(writer, channel);
    writeValue(writer, text);
  },
  read: (reader) => ({
    type: "publish",
    key: readKey(reader),
    kind: reader.bool() ? "channel" : "shard-channel",
    channel: readValue(reader),
    text: readValue(reader),
  }),
  carry({ key, channel, text }, payload) {
    payload.key(key);
    payload.value(channel);
    payload.value(text);
  },
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply({ observers }, message) {
    observers.published(message);
    return null;
  },
};
