import {
  choiceAt,
  type FieldReader,
  type FieldWriter,
  readKey,
  readList,
  readValue,
  writeKey,
  writeValue,
} from "../../../foundation/base/field-codec.ts";
import { incremented } from "../../store/collections/stream-groups.ts";
import { parseId } from "../../store/collections/stream-id.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import { resume, scan } from "../jobs/abandoned-jobs.ts";
import { GroupCalls } from "../jobs/group-calls.ts";
import {
  CHANGE_KINDS,
  CHANGES_MAX,
  type GroupWorkOp,
  type GroupWorkReply,
  JOBS_AT_ONCE_MAX,
  type JobChange,
  type JobTake,
  type Outlook,
  type TakenJob,
} from "../jobs/group-work.ts";
import { DEAD_CONSUMER, DUE_MS_MAX, dueConsumer } from "../jobs/job-consumers.ts";
import { JobPicker } from "../jobs/job-picker.ts";
import { streamAt } from "../jobs/stream-at.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { ErrorReply } from "../reply.ts";

const GROUP_WORK = 95;
/** The price of examining one pending job. The nested commands charge their own work. */
const STEPS_PER_JOB = 100;
const RESUME_PAUSE_MS = 100;

/** Ends, keeps and takes jobs of a stream group, by the clock of the shard. Reply: {@link GroupWorkReply}, or a fault. Needs `SINCE.jobQueues`. */
export const groupWorkOp: LogOpSpec<GroupWorkOp> = {
  type: "group-work",
  tags: [GROUP_WORK],
  applied: "once",
  changes: "named-keys",
  write(writer, { key, group, consumer, atMs, removes, leaves, changes, take }) {
    writer.u8(GROUP_WORK);
    writeKey(writer, key);
    for (const name of [group, consumer]) writeValue(writer, name);
    writer.varint(atMs);
    for (const flag of [removes, leaves, take !== null]) writer.bool(flag);
    writer.varint(changes.length);
    for (const { kind, id, deliveries, delayMs } of changes) {
      writer.u8(CHANGE_KINDS.indexOf(kind));
      writeValue(writer, id);
      writer.varint(deliveries);
      writer.varint(delayMs);
    }
    if (take !== null) writeTake(writer, take);
  },
  read(reader) {
    const [key, group, consumer, atMs] = [
      readKey(reader),
      readValue(reader),
      readValue(reader),
      reader.varint(),
    ];
    const [removes, leaves, takes] = [reader.bool(), reader.bool(), reader.bool()];
    const changes = readList(reader, 4, () => ({
      kind: choiceAt(reader, CHANGE_KINDS, reader.u8()),
      id: readValue(reader),
      deliveries: reader.varint(),
      delayMs: reader.varint(),
    }));
    if (changes.length > CHANGES_MAX) reader.fail("too many jobs in one operation");
    return {
      type: "group-work",
      key,
      group,
      consumer,
      atMs,
      removes,
      leaves,
      changes,
      take: takes ? readTake(reader) : null,
    };
  },
  carry({ key, group, consumer }, payload) {
    payload.key(key);
    payload.value(group);
    payload.value(consumer);
  },
  // A full node must let workers drain it.
  growth: neverGrows,
  price(_, { changes, take }) {
    const searches = Number(take?.scan != null) + Number(take?.resumesBeforeMs != null);
    return STEPS_PER_JOB * (changes.length + (take?.count ?? 0) + searches * JOBS_AT_ONCE_MAX);
  },
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, op, index) {
    const { key, group, take } = op;
    const stream = streamAt(shard, key);
    if (stream instanceof ErrorReply) return stream;
    const calls = new GroupCalls(shard, op, index);
    if (stream?.groups.find(group) === undefined) {
      if (take === null || (stream === undefined && take.from === ""))
        return [
          op.changes.map(() => 0),
          [],
          take && [null, DUE_MS_MAX, null, take.scan && [take.takeOverMs || DUE_MS_MAX, "", ""]],
        ];
      calls.call(["xgroup", "CREATE", key, group, take.from || "0", "MKSTREAM"]);
      if (calls.refusal !== null) return calls.refusal;
    }
    const applied = applyChanges(calls);
    const reply: GroupWorkReply = take === null ? [applied, [], null] : [applied, ...takeJobs(calls, take)];
    if (op.leaves) calls.forgetIfEmpty(op.consumer);
    return calls.refusal ?? reply;
  },
};

function applyChanges(calls: GroupCalls): number[] {
  const { group, consumer, changes, removes } = calls.op;
  const { groups, entries } = calls.stream;
  const acknowledged = new Set<string>();
  const applied = changes.map((change) => {
    const { kind } = change;
    const id = parseId(change.id);
    const pending = id === null || acknowledged.has(change.id) ? undefined : groups.findPending(group, id);
    if (pending === undefined) return 0;
    const isHeld = pending.consumer === consumer && pending.deliveries === change.deliveries;
    if (!isHeld && kind !== "acknowledge") return 0;
    if (kind === "acknowledge" || kind === "complete") {
      acknowledged.add(change.id);
      return 1;
    }
    const isDeleted = entries.get(pending.id) === undefined;
    // A move would end the hold of a running job whose entry was trimmed.
    if (isDeleted && kind === "keep") return 1;
    const step = kind === "start" ? incremented(change.deliveries) : change.deliveries;
    calls.move(pending.id, ownerAfter(change, calls), kind === "unstart" ? Math.max(0, step - 1) : step);
    return isDeleted ? 0 : 1;
  });
  calls.flush();
  calls.acknowledge([...acknowledged], removes);
  return applied;
}

function ownerAfter({ kind, delayMs }: JobChange, { op, nowMs }: GroupCalls): string {
  if (kind === "park") return DEAD_CONSUMER;
  if (kind === "hand-back" || kind === "unstart") return dueConsumer(0, "unused");
  if (kind !== "retry") return op.consumer;
  // Rounding lets jobs share a consumer.
  const unitMs = delayMs > 10_000 ? 1_000 : delayMs > 0 ? 10 : 1;
  return dueConsumer(Math.ceil((nowMs + delayMs) / unitMs) * unitMs, "failed");
}

function takeJobs(calls: GroupCalls, take: JobTake): readonly [readonly TakenJob[], Outlook] {
  const beforeMs = take.resumesBeforeMs === 0 ? calls.nowMs : take.resumesBeforeMs;
  if (beforeMs !== null && resume(calls, beforeMs, take.takeOverMs))
    return [[], [RESUME_PAUSE_MS, null, beforeMs, null]];
  const scanned = take.scan && scan(calls, take.scan, take);
  const picker = new JobPicker(calls, take);
  return [picker.jobs, [...picker.pick(), null, scanned]];
}

function writeTake(writer: FieldWriter, take: JobTake): void {
  const { count, counted, retries, suspects, deliveriesMax, takeOverMs, revivesBelow, resumesBeforeMs } =
    take;
  writeValue(writer, take.from);
  for (const number of [count, counted, retries, suspects, deliveriesMax, takeOverMs, revivesBelow])
    writer.varint(number);
  writer.bool(resumesBeforeMs !== null);
  if (resumesBeforeMs !== null) writer.varint(resumesBeforeMs);
  writer.bool(take.scan !== null);
  if (take.scan !== null) for (const text of [take.scan.consumer, take.scan.id]) writeValue(writer, text);
}

function readTake(reader: FieldReader): JobTake {
  const take = {
    from: readValue(reader),
    count: reader.varint(),
    counted: reader.varint(),
    retries: reader.varint(),
    suspects: reader.varint(),
    deliveriesMax: reader.varint(),
    takeOverMs: reader.varint(),
    revivesBelow: reader.varint(),
    resumesBeforeMs: reader.bool() ? reader.varint() : null,
    scan: reader.bool() ? { consumer: readValue(reader), id: readValue(reader) } : null,
  };
  return take.count > JOBS_AT_ONCE_MAX ? reader.fail("too many jobs in one operation") : take;
}
