/**
 * Requests of the Redis protocol as bytes, all made before anything is measured: one buffer for each batch that a connection
 * sends at once.
 */
import { Buffer } from "node:buffer";
import { type RespWork, scattered } from "../job.ts";
import { type ApplicationName, isApplication, operationsOf } from "./applications.ts";
import { deedOf } from "./deeds.ts";
import type { ExpectedReply } from "./reply-counter.ts";

export interface RespBatches {
  /** Together they name every key once. */
  readonly buffers: readonly Buffer[];
  /** Sent by itself when all but the last of `expected` have come; null: nothing is. */
  readonly afterwards: Buffer | null;
  /** What each is answered with. */
  readonly expected: readonly ExpectedReply[];
  /** If the batches differ: the number of replies to each. `expected` then repeats. */
  readonly replyCounts?: ReadonlyMap<Buffer, number>;
  /** Deeds in each, which count as operations. */
  readonly operations: number;
}

export function respBatches(work: RespWork): RespBatches {
  const { command, pipeline, waitForReplica } = work;
  if (isApplication(command)) return applicationBatches(command, work);
  const { firstKey, keys } = work.data;
  const deed = deedOf(command, work);
  if (keys % pipeline !== 0) throw new RangeError(`${keys} keys make no whole batches of ${pipeline}`);
  const buffers: Buffer[] = [];
  for (let first = 0; first < keys; first += pipeline) {
    let text = "";
    for (let position = first; position < first + pipeline; position++) {
      const number = firstKey + scattered(position, keys);
      for (const parts of deed.requests(number)) text += request(...parts);
    }
    if (waitForReplica === "with-batch") text += WAIT;
    if (waitForReplica === "until-synced") text += WAIT_AOF;
    buffers.push(Buffer.from(text, "latin1"));
  }
  const expected = Array.from({ length: pipeline }, () => deed.replies).flat();
  const confirmation = waitForReplica === "until-synced" ? "any" : "replicas";
  return {
    buffers,
    afterwards: waitForReplica === "when-answered" ? Buffer.from(WAIT, "latin1") : null,
    expected: waitForReplica === "no" ? expected : [...expected, confirmation],
    operations: pipeline,
  };
}

/** `WAIT` follows only the batches that write. */
function applicationBatches(name: ApplicationName, { pipeline, waitForReplica }: RespWork): RespBatches {
  const operations = operationsOf(name);
  const replyCounts = new Map<Buffer, number>();
  for (let first = 0; first + pipeline <= operations.length; first += pipeline) {
    const batch = operations.slice(first, first + pipeline);
    const requests = batch.flatMap(({ commands }) => commands.map((parts) => request(...parts)));
    if (waitForReplica !== "no" && batch.some(({ writes }) => writes)) requests.push(WAIT);
    replyCounts.set(Buffer.from(requests.join(""), "latin1"), requests.length);
  }
  return {
    buffers: [...replyCounts.keys()],
    afterwards: null,
    expected: ["any"],
    replyCounts,
    operations: pipeline,
  };
}

const WAIT = request("WAIT", "1", "0");
/** Without a timeout, any reply but an error confirms both copies. */
const WAIT_AOF = request("WAITAOF", "1", "1", "0");

/** One command; every part is one byte per character. */
export function request(...parts: readonly string[]): string {
  return `*${parts.length}\r\n${parts.map((part) => `$${part.length}\r\n${part}\r\n`).join("")}`;
}
