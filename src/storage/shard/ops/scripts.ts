/** Log operations that load, run and flush Lua scripts. */
// @public

import type { ArgumentBytes, SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { compileSteps } from "../metering/prices.ts";
import { OUT_OF_TURN, refusal } from "../reply.ts";
import {
  carryOrder,
  growthOfOrder,
  type RunOptions,
  readOrder,
  writeOrder,
  writeRunOptions,
} from "../scripts/invocation-codec.ts";
import { isInTurn } from "../scripts/predecessor.ts";
import { publishMessages } from "../scripts/script-messages.ts";
import type { ScriptOrder } from "../scripts/script-runner.ts";

/** Makes a script known without running it. Reply: null, or a fault when it is none. */
export interface LoadScriptOp {
  readonly type: "load-script";
  /** SHA-1 of the source, in lower case. */
  readonly name: string;
  readonly source: string;
  /** Whether the script is never evicted. */
  readonly isPinned?: boolean;
}

const LOAD_SCRIPT = 45;
const PIN_SCRIPT = 49;

const TOO_MANY_SCRIPTS = refusal(
  "OOM the loaded scripts have reached their limit: run SCRIPT FLUSH, or send generated scripts with EVAL",
);

export const loadScriptOp: LogOpSpec<LoadScriptOp> = {
  type: "load-script",
  tags: [LOAD_SCRIPT, PIN_SCRIPT],
  applied: "once",
  write(writer, { name, source, isPinned }) {
    writer.u8(isPinned === true ? PIN_SCRIPT : LOAD_SCRIPT);
    writer.latin1(name);
    writer.latin1(source);
  },
  read: (reader, tag) => ({
    type: "load-script",
    name: reader.latin1(),
    source: reader.latin1(SCRIPT_BYTES_MAX),
    ...(tag === PIN_SCRIPT ? { isPinned: true } : {}),
  }),
  carry: ({ source }, payload) => payload.value(source),
  growth: neverGrows,
  price: ({ scripts }, { name, source }) => (scripts.has(name) ? 0 : compileSteps(source)),
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply({ scripts, runner, entry }, { name, source, isPinned }) {
    const fault = runner.check(name, source, entry.allows(STORED_SINCE.meteredEntries));
    if (fault !== null) return fault;
    if (isPinned === true) return scripts.pin(name, source, entry.rules.limitScale) ? null : TOO_MANY_SCRIPTS;
    scripts.add(name, source, entry.rules.limitScale);
    return null;
  },
};

/**
 * Runs a script with all replicas of a shard. Reply: as the runner encodes its result. A script that fails has done what it did until then.
 */
export interface RunScriptOp {
  readonly type: "run-script";
  /** null: the shard should know it. */
  readonly source: string | null;
  readonly order: ScriptOrder;
}

export const RUN_SCRIPT = 44;

export const NO_SCRIPT = refusal("NOSCRIPT No matching script. Please use EVAL.");

export const runScriptOp: LogOpSpec<RunScriptOp> = {
  type: "run-script",
  tags: [RUN_SCRIPT],
  applied: "once",
  write(writer, { source, order }) {
    writer.u8(RUN_SCRIPT);
    writer.latin1(order.name);
    writer.bool(source !== null);
    if (source !== null) writer.latin1(source);
    writeOrder(writer, order);
  },
  read(reader) {
    const name = reader.name();
    const source = reader.bool() ? reader.latin1(SCRIPT_BYTES_MAX) : null;
    return { type: "run-script", source, order: readOrder(reader, name) };
  },
  carry({ source, order }, payload) {
    if (source !== null) payload.value(source);
    carryOrder(order, payload);
  },
  growth: (shard, { order }) => growthOfOrder(shard, order),
  mayGrow: ({ order }) => !order.isReadOnly,
  price: ({ scripts }, { source, order }) =>
    source === null || scripts.has(order.name) ? 0 : compileSteps(source),
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { source: sent, order }, index) {
    if (!isInTurn(shard, order)) return OUT_OF_TURN;
    const { name } = order;
    const { scripts, runner } = shard;
    const source = sent ?? scripts.use(name);
    if (source === undefined) return NO_SCRIPT;
    const fault = runner.check(name, source, shard.entry.allows(STORED_SINCE.meteredEntries));
    if (fault !== null) return fault;
    if (sent !== null) scripts.add(name, source, shard.limitScale);
    return publishMessages(shard, order.shard, runner.run(shard, order, source, index));
  },
};

/** As `runScriptOp.write` for an EVALSHA whose shard has the script. */
export function encodeRunScript(
  to: SpanWriter,
  args: ArgumentBytes,
  firstKey: number,
  lastKey: number,
  options: RunOptions,
): void {
  to.u8(RUN_SCRIPT);
  args.write(1, to, false);
  to.bool(false);
  to.varint(lastKey - firstKey + 1);
  for (let index = firstKey; index <= lastKey; index++) args.write(index, to, true);
  to.varint(args.count - lastKey - 1);
  for (let index = lastKey + 1; index < args.count; index++) args.write(index, to, false);
  writeRunOptions(to, options);
}

/** Forgets all scripts. Reply: null. */
export interface ForgetScriptsOp {
  readonly type: "forget-scripts";
}

const FORGET_SCRIPTS = 46;

export const forgetScriptsOp: LogOpSpec<ForgetScriptsOp> = {
  type: "forget-scripts",
  tags: [FORGET_SCRIPTS],
  applied: "once",
  write: (writer) => writer.u8(FORGET_SCRIPTS),
  read: () => ({ type: "forget-scripts" }),
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply({ scripts }) {
    scripts.clear();
    return null;
  },
};
