/** Runs one worker process. `node:cluster` ends it at once when its parent exits. */

import { eventSubject } from "../../src/control/status/events/event-subject.ts";
import type { LogEntry } from "../../src/index.ts";
import { NEEDS_DATA_DIR, type ToWorker } from "../../src/runtime/run/workers/messages.ts";
import { RunningWorker } from "../../src/runtime/run/workers/running-worker.ts";
import { type Order, WorkerLink } from "../../src/runtime/run/workers/worker-link.ts";
import { formerDirectories } from "../daemon/default-directory.ts";
import { errorFields, exitOnFailures, startFailed } from "../daemon/failures.ts";
import { HeapGrowth } from "../daemon/heap-growth.ts";
import { entryFields, type Logger, openLog } from "../daemon/log.ts";
import { MemoryWatch } from "../daemon/memory-watch.ts";
import { STOP_SIGNALS, StopRequest, waitsForMajority } from "../daemon/stop-request.ts";
import { eventLevel } from "../event-level.ts";
import type { SharedLine } from "./machine-log.ts";
import { HELLO, type WorkerStart } from "./worker-start.ts";

/** For this long after joining, a worker is still discovering the existing members. */
const DISCOVERY_MS = 2_000;

export function runWorker(): void {
  // A terminal and systemd signal all processes of the node. The parent then stops the workers together.
  for (const signal of STOP_SIGNALS) process.on(signal, () => {});
  let link: WorkerLink | null = null;
  process.on("message", (message: WorkerStart | ToWorker) => {
    if (!("launch" in message)) return link?.receive(message);
    link = new WorkerLink(message.launch, send);
    void run(link, openLog(message.logFormat, message.logLevel).child({ worker: message.launch.number }));
  });
  send(HELLO);
}

/** Sends `message` to the parent. A failure is ignored: the parent has exited, so this process is about to end. */
function send(message: unknown): void {
  process.send?.(message, undefined, undefined, () => {});
}

async function run(link: WorkerLink, log: Logger): Promise<void> {
  const onFatal = exitOnFailures(log);
  const growth = new HeapGrowth();
  growth.watch();
  const early: Order[] = [];
  link.onOrder = (order) => {
    if (order === "stop" || order === "stopForGood") process.exit(0);
    early.push(order);
  };
  const stop = new StopRequest(log);
  if (waitsForMajority(link.launch.options)) stop.limitStop(link.launch.options);
  const worker = await RunningWorker.open(link, {
    onEvent: (event) => stop.follow(event),
    onLogEntry: entryLogger(log, link.number),
    onFatal,
    formerDirectories: link.joinsSiblings ? [] : formerDirectories(link.launch.options),
    spareDataDir: link.launch.canGetDisk ? () => process.exit(NEEDS_DATA_DIR) : undefined,
  }).catch((error: unknown) => startFailed(log, error));
  new MemoryWatch(growth).watch(() => worker.replicaGauges());
  link.onOrder = (order) => {
    if (order === "stop" || order === "stopForGood") stop.takeOrder(order === "stopForGood");
    void follow(worker, order, log);
  };
  for (const order of early) link.onOrder(order);
  await worker.serve().catch((error: unknown) => startFailed(log, error));
}

function entryLogger(log: Logger, worker: number): (entry: LogEntry) => void {
  let joinedAtMs = Number.POSITIVE_INFINITY;
  return (entry) => {
    const { message } = entry;
    const fields = entryFields(entry);
    if ("level" in entry) {
      const { level } = entry;
      if (level === "warn")
        send({ type: "log", level, message, ...fields, subject: message } satisfies SharedLine);
      else log[level](fields, message);
      return;
    }
    const { event } = entry;
    const { type } = event;
    if (type === "joined" || type === "founded") joinedAtMs = performance.now();
    // Without a cluster map, workers cannot be told from machines. The first worker has logged the members that a further one finds.
    const quietMs = type === "member-joined" && worker > 1 ? DISCOVERY_MS : 0;
    const isEarly = type.startsWith("member-") && performance.now() < joinedAtMs + quietMs;
    const level = isEarly ? "debug" : eventLevel(event);
    if (level === "debug") log.debug(fields, message);
    else
      send({
        type: "log",
        level,
        message,
        ...fields,
        subject: `${type} ${eventSubject(event)}`,
      } satisfies SharedLine);
  };
}

async function follow(worker: RunningWorker, order: Order, log: Logger): Promise<void> {
  try {
    if ((await worker[order]()) === false) return;
  } catch (error) {
    log.error(errorFields(error), `graceful shutdown failed: ${(error as Error).message}`);
    process.exit(1);
  }
  // Exit only after the queued messages have been sent.
  process.send?.(HELLO, undefined, undefined, () => process.exit(0));
}
