/**
 * The latest slow requests of all entrances, for SLOWLOG. What is kept of each is as Redis shortens it, so that a slow request with a large
 * value does not stay in memory.
 */
import { Buffer } from "node:buffer";

const KEPT_DEFAULT = 128;
const ARGUMENTS_MAX = 32;
const ARGUMENT_BYTES_MAX = 128;

export interface SlowRequest {
  /** By the wall clock. */
  readonly atMs: number;
  readonly tookMs: number;
  readonly args: readonly string[];
  /** The original lengths of the arguments, if `args` has only as much of each as is shown. */
  readonly lengths?: readonly number[] | undefined;
  /** Of its client. */
  readonly address: string;
  readonly name: string;
}

/** As SLOWLOG answers it. */
type Entry = readonly [
  id: number,
  atSeconds: number,
  tookMicros: number,
  args: readonly string[],
  address: string,
  name: string,
];

/** A slow request without anything that its client has written. */
export interface SlowCommand {
  /** ISO 8601. */
  readonly time: string;
  readonly command: string;
  readonly tookMs: number;
  readonly address: string;
}

export class SlowLog {
  /** What takes so long is slow. Infinity: nothing is. */
  #slowMs: number;
  #keptMax: number;
  /** The oldest first. */
  #entries: Entry[] = [];
  #nextId = 0;

  /** `slowMs`: 0 is never. */
  constructor(slowMs = 0, keptMax = KEPT_DEFAULT) {
    this.#slowMs = slowMs || Number.POSITIVE_INFINITY;
    this.#keptMax = keptMax;
  }

  get slowMs(): number {
    return this.#slowMs;
  }

  /** As Redis counts: in microseconds, 0 for every request and -1 for none. */
  get slowerThanMicros(): number {
    return this.#slowMs === Number.POSITIVE_INFINITY ? -1 : Math.round(this.#slowMs * 1_000);
  }

  set slowerThanMicros(micros: number) {
    this.#slowMs = micros < 0 ? Number.POSITIVE_INFINITY : micros / 1_000;
  }

  get keptMax(): number {
    return this.#keptMax;
  }

  set keptMax(keptMax: number) {
    this.#keptMax = keptMax;
    this.#entries.splice(0, Math.max(0, this.#entries.length - keptMax));
  }

  get length(): number {
    return this.#entries.length;
  }

  /** The latest `count` entries, the youngest first. */
  latest(count: number): readonly Entry[] {
    return this.#entries.slice(Math.max(0, this.#entries.length - count)).reverse();
  }

  /** All of them, the oldest first. */
  commands(): readonly SlowCommand[] {
    return this.#entries.map(([, atSeconds, tookMicros, [command = ""], address]) => ({
      time: new Date(atSeconds * 1_000).toISOString(),
      command: command.toLowerCase(),
      tookMs: tookMicros / 1_000,
      address,
    }));
  }

  clear(): void {
    this.#entries = [];
  }

  keep({ atMs, tookMs, args, lengths, address, name }: SlowRequest): void {
    this.#entries.push([
      this.#nextId++,
      Math.floor(atMs / 1_000),
      Math.round(tookMs * 1_000),
      shortened(args, lengths),
      address,
      name,
    ]);
    if (this.#entries.length > this.#keptMax) this.#entries.shift();
  }
}

function shortened(args: readonly string[], lengths: SlowRequest["lengths"]): readonly string[] {
  const shorten = (argument: string, at: number): string =>
    shortenedArgument(argument, lengths?.[at] ?? argument.length);
  if (args.length <= ARGUMENTS_MAX) return args.map(shorten);
  const shown = args.slice(0, ARGUMENTS_MAX - 1).map(shorten);
  return [...shown, `... (${args.length - shown.length} more arguments)`];
}

function shortenedArgument(argument: string, length: number): string {
  const more = length - ARGUMENT_BYTES_MAX;
  if (more <= 0) return argument;
  // A copy: a part of a string keeps the whole of it in memory.
  const shown = Buffer.from(argument.slice(0, ARGUMENT_BYTES_MAX), "latin1").toString("latin1");
  return `${shown}... (${more} more bytes)`;
}
