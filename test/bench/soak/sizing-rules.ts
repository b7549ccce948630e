/** The rules for disk and memory in the manual, read from its text so that the two cannot differ. */
import { readFileSync } from "node:fs";
import { MIB } from "./soak-run.ts";

const MANUAL = "docs/guides/deploying.md";
const NUMBERS = ["zero", "one", "two", "three", "four", "five"];

/** Returns the bytes that the manual allows a node with this `--max-memory`. Throws if a rule is worded differently. */
export function allowedBy(maxMemoryBytes: number): {
  readonly diskBytes: number;
  readonly residentBytes: number;
} {
  const text = readFileSync(MANUAL, "utf8").replaceAll(/\s+/g, " ");
  const bytesOf = (rule: RegExp): number => {
    const [, factor, mebibytes] = rule.exec(text) ?? [];
    if (factor === undefined) throw new Error(`${MANUAL} has no rule that matches ${rule}`);
    const times = NUMBERS.includes(factor) ? NUMBERS.indexOf(factor) : Number(factor);
    return times * maxMemoryBytes + Number(mebibytes) * MIB;
  };
  return {
    diskBytes: bytesOf(/Allow (\w+) times `--max-memory` plus (\d+) MiB/),
    residentBytes: bytesOf(/\*\*([\d.]+) × `--max-memory` \+ (\d+) MiB\*\*/),
  };
}
