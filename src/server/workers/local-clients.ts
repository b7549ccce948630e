/** The clients of one process, for commands that may have arrived at another worker of its machine. */
import { WORKERS_MAX } from "../../base/limits.ts";
import type { OtherWorkers, WorkerCalls } from "../../contracts/other-workers.ts";
import type { RespServices } from "../resp-services.ts";

/** Each restart of a worker begins another range of ids. All stay below those that `foreignClientLine` makes. */
const SERIALS_PER_START = 2 ** 24;
const STARTS_MAX = 64;

/** The id of a process's `serial`th client, from 1. It is unique on the machine, and names the worker. */
export function clientId(workers: OtherWorkers | null, serial: number): number {
  if (workers === null) return serial;
  return ((workers.restarts % STARTS_MAX) * SERIALS_PER_START + serial) * WORKERS_MAX + workers.number - 1;
}

/** The number of the worker that has the client `id`; null if that is this process. */
export function otherWorkerOf({ workers }: RespServices, id: number): number | null {
  const number = (id % WORKERS_MAX) + 1;
  return workers === null || id < 1 || number === workers.number ? null : number;
}

export function clientLines(
  { clients }: RespServices,
  { type, ids }: WorkerCalls["list-clients"][0],
): string {
  const wanted = ids === null ? null : new Set(ids);
  return [...clients.values()]
    .filter((client) => (type === null || client.type === type) && wanted?.has(client.id) !== false)
    .map((client) => `${client.describe()}\n`)
    .join("");
}

/** Calls `done` with true once the client no longer waits: what is written after that is not for it. With false if it was not waiting. */
export function unblockClient(
  { clients }: RespServices,
  id: number,
  error: string | null,
  done: (wasBlocked: boolean) => void,
): void {
  const client = clients.get(id);
  const waiting = client?.waiting ?? null;
  if (client === undefined || waiting === null) {
    done(false);
    return;
  }
  client.whenWaitEnds.push(() => done(true));
  client.unblockedWith = error;
  waiting.stop();
}
