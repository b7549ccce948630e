/** The rules for disk and memory in the manual, read from its text so that the two cannot differ. */
import { readFileSync } from "node:fs";
import { MIB } from "./soak-run.ts";

const MANUAL = "docs/guides/deploying.md";
const DISK_USE = "docs/guides/durability.md";
const NUMBERS = ["zero", "one", "two", "three", "four", "five"];

/** Returns the bytes that the manual allows a node with this `--max-memory`. Throws if a rule is worded differently. */
export function allowedBy(maxMemoryBytes: number): {
  /** The size of a disk that suffices. */
  readonly diskBytesMin: number;
  /** What a node may take of a larger disk. */
  readonly diskBytes: number;
  readonly residentBytes: number;
} {
  const bytesOf = (page: string, rule: RegExp): number => {
    const text = readFileSync(page, "utf8").replaceAll(/\s+/g, " ");
    const [, factor, mebibytes] = rule.exec(text) ?? [];
    if (factor === undefined) throw new Error(`${page} has no rule that matches ${rule}`);
    const times = NUMBERS.includes(factor) ? NUMBERS.indexOf(factor) : Number(factor);
    return times * maxMemoryBytes + Number(mebibytes) * MIB;
  };
  return {
    diskBytes: bytesOf(DISK_USE, /at most (\w+) times the node's data plus (\d+) MiB/),
    diskBytesMin: bytesOf(MANUAL, /Allow (\w+) times `--max-memory` plus (\d+) MiB/),
    residentBytes: bytesOf(MANUAL, /\*\*([\d.]+) × `--max-memory` \+ (\d+) MiB\*\*/),
  };
}
