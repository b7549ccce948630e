/** Checks the options of `changes()`, which may also come from the network. */
import { KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import type { ChangeOptions } from "../change-feed.ts";
import { parsePosition } from "../stream/position.ts";
import { PREFIXES_MAX } from "../stream/protocol.ts";
import { DEFAULT_STREAM_OPTIONS as DEFAULTS, type StreamOptions } from "../stream/stream-options.ts";

const KNOWN_OPTIONS: Readonly<Record<keyof ChangeOptions, true>> = Object.freeze({
  from: true,
  prefix: true,
  onGap: true,
  slowWriters: true,
  batchRecords: true,
  batchBytes: true,
  batchDelayMs: true,
  heartbeatMs: true,
  signal: true,
});

/** Throws `TypeError` or `RangeError`. */
export function resolveChangeOptions(given: ChangeOptions): StreamOptions {
  if (typeof given !== "object" || given === null) throw new TypeError("the options must be an object");
  for (const name of Object.keys(given))
    if (!Object.hasOwn(KNOWN_OPTIONS, name)) throw new TypeError(`unknown option '${name}'`);
  const { from = "snapshot", onGap = DEFAULTS.onGap, slowWriters = false } = given;
  if (typeof from !== "string")
    throw new TypeError("from must be 'snapshot', 'now' or the position of a batch");
  if (!["snapshot", "skip", "fail"].includes(onGap))
    throw new TypeError("onGap must be 'snapshot', 'skip' or 'fail'");
  if (typeof slowWriters !== "boolean") throw new TypeError("slowWriters must be true or false");
  const integer = (name: keyof ChangeOptions, fallback: number, min: number, max: number): number => {
    const value = given[name] ?? fallback;
    if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
    throw new RangeError(`${name} must be an integer from ${min} to ${max}`);
  };
  return {
    from: from === "snapshot" || from === "now" ? from : parsePosition(from),
    prefixes: prefixesOf(given.prefix ?? ""),
    onGap,
    slowsWriters: slowWriters,
    takesLargeEntries: false,
    recordsMax: integer("batchRecords", DEFAULTS.recordsMax, 1, 100_000),
    bytesMax: integer("batchBytes", DEFAULTS.bytesMax, 1, 16 * 1024 * 1024),
    delayMs: integer("batchDelayMs", DEFAULTS.delayMs, 0, 60_000),
    heartbeatMs: integer("heartbeatMs", DEFAULTS.heartbeatMs, 10, 5_000),
  };
}

function prefixesOf(prefix: string | readonly string[]): readonly string[] | null {
  const list: readonly unknown[] = Array.isArray(prefix) ? prefix : [prefix];
  if (!list.every((each) => typeof each === "string"))
    throw new TypeError("prefix must be a string or a list of strings");
  const prefixes = list.map(binaryFromText);
  if (prefixes.length === 0 || prefixes.length > PREFIXES_MAX || prefixes.join("").length > KEY_BYTES_MAX)
    throw new RangeError(
      `prefix must list 1 to ${PREFIXES_MAX} prefixes of at most ${KEY_BYTES_MAX} bytes together`,
    );
  return prefixes.includes("") ? null : prefixes;
}
