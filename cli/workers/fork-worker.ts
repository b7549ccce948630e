/** Starts one worker process with `node:cluster`. */
import type { ChildProcess } from "node:child_process";
import cluster from "node:cluster";
import type { ToParent, ToWorker } from "../../src/runtime/run/workers/messages.ts";
import type { StartProcess, WorkerProcess } from "../../src/runtime/run/workers/worker-slot.ts";
import type { Logger } from "../daemon/log.ts";
import type { MachineLog, SharedLine } from "./machine-log.ts";
import { HELLO, type WorkerStart } from "./worker-start.ts";

export function forkWorker(
  start: WorkerStart,
  listener: Parameters<StartProcess>[1],
  log: Logger,
  machineLog: MachineLog,
): WorkerProcess {
  const worker = cluster.fork();
  const { number } = start.launch;
  /** The messages that are queued until the worker listens; null afterwards. */
  let queued: (WorkerStart | ToWorker)[] | null = [start];
  // A message fails only if the worker has ended, which is reported below.
  const send = (message: WorkerStart | ToWorker): void => void worker.send(message, () => {});
  const closeHandedOver = trackHandOvers(worker.process);
  worker.on("message", (message: ToParent | SharedLine | typeof HELLO) => {
    if (message !== HELLO)
      return message.type === "log"
        ? machineLog.write(number, message, performance.now())
        : listener.onMessage(message);
    for (const each of queued ?? []) send(each);
    queued = null;
  });
  worker.on("error", (error) => log.warn(`worker ${number}: ${error.message}`));
  // Unlike `exit`, this follows the last message, and also a process that could not be created.
  worker.process.once("close", (code, signal) => {
    closeHandedOver();
    listener.onExit(code !== null && code < 0 ? { code: 1, signal: null } : { code, signal });
  });
  log.info({ worker: number, pid: worker.process.pid }, `started worker ${number}`);
  return {
    send: (message) => (queued === null ? send(message) : void queued.push(message)),
    kill: () => void worker.process.kill("SIGKILL"),
  };
}

/**
 * `node:cluster` keeps a connection open until the worker confirms it, so the client of a worker that dies at that moment would wait
 * for ever. Returns a function that closes such connections. The messages are no documented interface: if they change, none is found.
 */
function trackHandOvers(child: ChildProcess): () => void {
  const unconfirmed = new Map<unknown, { close?: () => void }>();
  const send = child.send?.bind(child) as (...args: unknown[]) => boolean;
  child.send = (message: unknown, ...rest: unknown[]): boolean => {
    const { act, seq } = message as { readonly act?: unknown; readonly seq?: unknown };
    if (act === "newconn" && typeof rest[0] === "object" && rest[0] !== null) unconfirmed.set(seq, rest[0]);
    return send(message, ...rest);
  };
  child.on("internalMessage", ({ ack }: { readonly ack?: unknown }) => unconfirmed.delete(ack));
  return () => {
    for (const connection of unconfirmed.values()) connection.close?.();
  };
}
