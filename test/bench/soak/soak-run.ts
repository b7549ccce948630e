/** One run of the soak benchmark: a durable node at its memory limit is overwritten many times, while its disk and memory are sampled. */
import { readFileSync } from "node:fs";
import { folderBytes } from "../../support/folder-bytes.ts";
import { CremaProcess } from "../clusters/crema-process.ts";
import { TemporaryDirectory } from "../temporary-directory.ts";
import { Overwriter } from "./overwriter.ts";

export const MIB = 1024 * 1024;
/** The accounted size of a key beside its value, roughly. */
const KEY_BYTES = 70;
const SAMPLE_EVERY_MS = 20;
const TICKS_PER_SECOND = 100;

export interface SoakOptions {
  readonly shards: number;
  /** The node's `--max-memory`, which the data fills. */
  readonly dataBytes: number;
  readonly valueBytes: number;
  /** How many times the data is written. */
  readonly rounds: number;
  /** The built checkout whose program runs. Default: this one. */
  readonly checkout?: string;
}

export interface SoakSample {
  /** The bytes written so far, as a multiple of the data. */
  readonly rounds: number;
  readonly diskBytes: number;
  readonly residentBytes: number;
}

export interface SoakResult {
  readonly samples: readonly SoakSample[];
  readonly writesPerSecond: number;
  /** The processor time of all threads of the node. */
  readonly microsecondsPerWrite: number;
}

/** Needs Linux. Rejects if a write is refused. */
export async function runSoak(options: SoakOptions): Promise<SoakResult> {
  const { shards, dataBytes, valueBytes, rounds, checkout = "." } = options;
  const directory = new TemporaryDirectory();
  const flags = {
    shards: String(shards),
    "data-dir": directory.path,
    "max-memory": String(dataBytes),
    eviction: "lru",
  };
  const node = new CremaProcess("the node", flags, { checkout });
  const keys = Math.floor(dataBytes / (valueBytes + KEY_BYTES));
  const samples: SoakSample[] = [];
  let writer: Overwriter | null = null;
  let sampler: NodeJS.Timeout | undefined;
  try {
    await node.untilReady();
    const { pid } = node.server;
    let roundsDone = 0;
    sampler = setInterval(() => {
      if (!node.server.isRunning) return;
      samples.push({
        rounds: roundsDone,
        diskBytes: folderBytes(directory.path),
        residentBytes: residentBytes(pid),
      });
    }, SAMPLE_EVERY_MS);
    writer = new Overwriter(node.respPort, valueBytes);
    const [beganAtMs, usedBefore] = [performance.now(), processorSeconds(pid)];
    for (let round = 0; round < rounds; round++)
      await writer.round(keys, (written) => {
        roundsDone = round + written / keys;
      });
    return {
      samples,
      writesPerSecond: (1_000 * rounds * keys) / (performance.now() - beganAtMs),
      microsecondsPerWrite: (1e6 * (processorSeconds(pid) - usedBefore)) / (rounds * keys),
    };
  } finally {
    clearInterval(sampler);
    writer?.close();
    await node.server.kill();
    directory.remove();
  }
}

/** Returns the largest value among the samples after `from` and up to `to` rounds. */
export function peak(
  samples: readonly SoakSample[],
  of: "diskBytes" | "residentBytes",
  from = 0,
  to = Number.POSITIVE_INFINITY,
): number {
  return samples.reduce(
    (max, each) => (each.rounds > from && each.rounds <= to ? Math.max(max, each[of]) : max),
    0,
  );
}

function residentBytes(pid: number): number {
  return 1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

function processorSeconds(pid: number): number {
  const [user, system] = (readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1] ?? "")
    .split(" ")
    .slice(11);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}
