/** Log operations that call Redis functions and change their libraries. */

import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { STEPS_PER_LOOKUP } from "../metering/prices.ts";
import { ErrorReply, OUT_OF_TURN, refusal } from "../reply.ts";
import { carryOrder, growthOfOrder, readOrder, writeOrder } from "../scripts/invocation-codec.ts";
import { LibraryStore } from "../scripts/library-store.ts";
import { isInTurn } from "../scripts/predecessor.ts";
import { publishMessages } from "../scripts/script-messages.ts";
import type { ScriptOrder } from "../scripts/script-runner.ts";

/** Calls a function of a library, as `run-script` runs a script. */
export interface CallFunctionOp {
  readonly type: "call-function";
  readonly order: ScriptOrder;
}

const CALL_FUNCTION = 48;

export const NO_FUNCTION = refusal("ERR Function not found");

export const callFunctionOp: LogOpSpec<CallFunctionOp> = {
  type: "call-function",
  tags: [CALL_FUNCTION],
  applied: "once",
  write(writer, { order }) {
    writer.u8(CALL_FUNCTION);
    writer.latin1(order.name);
    writeOrder(writer, order);
  },
  read: (reader) => ({ type: "call-function", order: readOrder(reader, reader.latin1()) }),
  carry: ({ order }, payload) => carryOrder(order, payload),
  growth: (shard, { order }) => growthOfOrder(shard, order),
  mayGrow: ({ order }) => !order.isReadOnly,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { order }, index) {
    if (!isInTurn(shard, order)) return OUT_OF_TURN;
    const library = shard.libraries.withFunction(order.name);
    return library === undefined
      ? NO_FUNCTION
      : publishMessages(shard, order.shard, shard.runner.call(shard, order, library, index));
  },
};

/**
 * Changes the libraries of functions that a shard knows: all that is asked for, or nothing. Reply: the names of those that came, or a fault. To be sent to
 * every shard at one moment.
 */
export interface ChangeLibrariesOp {
  readonly type: "change-libraries";
  /** Names of those that go first; null: all. */
  readonly removed: readonly string[] | null;
  /** Texts of those that come. */
  readonly added: readonly string[];
  /** One that comes may take the place of one with its name. */
  readonly replaces: boolean;
}

const CHANGE_LIBRARIES = 47;

export const changeLibrariesOp: LogOpSpec<ChangeLibrariesOp> = {
  type: "change-libraries",
  tags: [CHANGE_LIBRARIES],
  applied: "once",
  write(writer, { removed, added, replaces }) {
    writer.u8(CHANGE_LIBRARIES);
    writer.bool(removed === null);
    if (removed !== null) {
      writer.varint(removed.length);
      for (const name of removed) writer.latin1(name);
    }
    writer.varint(added.length);
    for (const source of added) writer.latin1(source);
    writer.bool(replaces);
  },
  read(reader) {
    const removed: string[] | null = reader.bool() ? null : [];
    if (removed !== null)
      for (let left = reader.count(1); left > 0; left--) removed.push(reader.latin1(SCRIPT_BYTES_MAX));
    const added: string[] = [];
    for (let left = reader.count(1); left > 0; left--) added.push(reader.latin1(SCRIPT_BYTES_MAX));
    return { type: "change-libraries", removed, added, replaces: reader.bool() };
  },
  carry({ added }, payload) {
    for (const source of added) payload.value(source);
  },
  growth: neverGrows,
  /** Each change copies the list of libraries. Reading a library is charged when it is read. */
  price: ({ libraries }, { removed, added }) => {
    const changes = (removed?.length ?? 0) + added.length;
    return changes * (libraries.all().length + added.length) * STEPS_PER_LOOKUP;
  },
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { removed, added, replaces }) {
    let libraries: LibraryStore | ErrorReply = removed === null ? new LibraryStore() : shard.libraries;
    for (const name of removed ?? []) {
      libraries = libraries.without(name);
      if (libraries instanceof ErrorReply) return libraries;
    }
    const names: string[] = [];
    for (const source of added) {
      const library = shard.runner.readLibrary(source, shard.entryMeter);
      if (library instanceof ErrorReply) return library;
      libraries = libraries.with(library, replaces);
      if (libraries instanceof ErrorReply) return libraries;
      names.push(library.name);
    }
    shard.libraries = libraries;
    return names;
  },
};
