/** The modes of `crema import`, and which flags go together. */

import { DATABASES } from "../../src/foundation/base/databases.ts";
import { binaryFromText } from "../../src/storage/shard-codec/binary-text.ts";
import type { KeyFilter } from "../../src/streams/import/selection.ts";
import type { CommandArguments } from "../operator/command.ts";
import { UsageError } from "../usage-error.ts";

export type ImportMode = "once" | "dry-run" | "follow" | "finish" | "verify";

/** The modes that a flag applies to, if not to all. */
const MODES_OF_FLAG: Readonly<Record<string, readonly ImportMode[]>> = {
  "dry-run": ["dry-run"],
  follow: ["follow"],
  finish: ["finish"],
  verify: ["verify", "finish"],
  merge: ["once", "dry-run"],
  existing: ["once", "dry-run"],
  resync: ["once", "follow", "finish"],
  partial: ["once", "dry-run", "finish"],
  scan: ["once", "dry-run"],
  "skip-unsupported": ["once", "dry-run", "follow", "finish"],
};

export function isUrl(source: string): boolean {
  return source.includes("://");
}

/** Returns the mode that the flags select. Throws `UsageError`. */
export function modeOf({ flags, positional: { source } }: CommandArguments): ImportMode {
  const mode = (["dry-run", "follow", "finish", "verify"] as const).find((name) => name in flags) ?? "once";
  for (const [name, modes] of Object.entries(MODES_OF_FLAG))
    if (name in flags && !modes.includes(mode))
      throw new UsageError(`--${name} cannot be combined with --${mode}`);
  if (source === undefined && mode !== "finish")
    throw new UsageError("import needs an RDB file or a redis:// URL");
  const needsUrl = Object.keys(flags).find(
    (name) =>
      /^(follow|verify|scan|source-.*)$/.test(name) ||
      (mode === "finish" && /^(resync|db|prefix)$/.test(name)),
  );
  if (
    source === undefined
      ? needsUrl !== undefined
      : !isUrl(source) && (needsUrl !== undefined || mode === "finish")
  )
    throw new UsageError(`--${needsUrl ?? mode} needs a redis:// URL as the source`);
  const { existing, merge } = flags;
  if (merge !== undefined && "resync" in flags)
    throw new UsageError("--resync cannot be combined with --merge");
  if (existing !== undefined && merge === undefined) throw new UsageError("--existing needs --merge");
  if (existing !== undefined && existing !== "skip" && existing !== "overwrite")
    throw new UsageError(`--existing: '${existing}' is neither skip nor overwrite`);
  return mode;
}

/** Returns the key filter, or null without `--db` and `--prefix`. Throws `UsageError`. */
export function filterOf({ db, prefix }: CommandArguments["flags"]): KeyFilter | null {
  if (db === undefined && prefix === undefined) return null;
  const numbers = db?.split(",").map((text) => (/^\d+$/.test(text.trim()) ? Number(text) : DATABASES));
  if (numbers?.some((database) => database >= DATABASES))
    throw new UsageError(`--db: '${db}' is not a list of numbers from 0 to ${DATABASES - 1}`);
  return {
    databases: numbers === undefined ? null : [...new Set(numbers)].sort((left, right) => left - right),
    prefix: binaryFromText(prefix ?? ""),
  };
}
