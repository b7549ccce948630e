/** Which keys a write reads and changes, according to Crema's command table. */
import { forEachKey, keyFlagsOf } from "../../execution/commands/command-facts.ts";
import { DATA_COMMANDS } from "../../execution/commands/command-table.ts";
import type { Write } from "./batch.ts";
import type { Key } from "./selection.ts";

/** The keys of a write. A key that is changed in place is in both lists. */
export interface KeyUses {
  /** The keys on which the result of the write depends. */
  readonly read: readonly Key[];
  readonly written: readonly Key[];
}

const WRITES = new Map(
  DATA_COMMANDS.filter(({ name, flags }) => flags.includes("write") || name === "function").map((spec) => [
    spec.name.toUpperCase(),
    spec,
  ]),
);

/** Whether Crema has a data command of this name that writes. An input can make the importer send no others. */
export function isKnownWrite(name: string): boolean {
  return WRITES.has(name);
}

/** Returns the keys that a write reads and changes; none if the command is unknown or has too few arguments. */
export function keyUsesOf({ database, args }: Write): KeyUses {
  const [name = "", first = "", second = ""] = args;
  const spec = WRITES.get(name);
  const [read, written]: [Key[], Key[]] = [[], []];
  if (spec === undefined || args.length < Math.abs(spec.arity)) return { read, written };
  let ordinal = 0;
  forEachKey(spec, args, (key) => {
    const flags = keyFlagsOf(spec, args, ordinal++);
    if (flags.startsWith("RO") || flags.startsWith("RW")) read.push([database, key]);
    if (!flags.startsWith("RO") || name === "XREADGROUP") written.push([database, key]);
  });
  const valuesOf = (option: RegExp, from: number) =>
    args.filter((_, at) => at > from && option.test(args[at - 1] ?? ""));
  if (name === "MOVE") written.push([Number(second), first]);
  else if (name === "COPY") written[0] = [Number(valuesOf(/^db$/i, 3).at(-1) ?? database), second];
  else if (name === "SET" && args[3] === "KEEPTTL") read.push([database, first]);
  else if (name === "SORT")
    // A pattern has the prefix of the keys that it stands for.
    for (const pattern of valuesOf(/^(by|get)$/i, 2))
      if (pattern.includes("*")) read.push([database, pattern]);
  return { read, written };
}
