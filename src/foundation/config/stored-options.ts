/**
 * The options that a cluster stores as settings, and their texts. A setting has the name of its flag, and its value is written as on a
 * command line. The texts are stored in cluster maps and backups, so their syntax must never change.
 */
// @public

import { formatDuration, parseDurationMs } from "./duration.ts";
import type { OptionSpec } from "./option-kinds.ts";
import { NODE_OPTIONS } from "./option-table.ts";
import type { NodeOptions } from "./options.ts";

/** The name of an option whose scope is `cluster`, other than `preset` and `evictionPolicy`, which have settings of their own form. */
export type StoredOption = keyof NodeOptions;

/** The stored options, by the name of their setting. */
export const STORED_OPTIONS: ReadonlyMap<string, StoredOption> = new Map(
  (Object.keys(NODE_OPTIONS) as StoredOption[]).flatMap((name) => {
    const { scope, flag } = NODE_OPTIONS[name];
    const isStored = scope === "cluster" && name !== "preset" && name !== "evictionPolicy";
    return isStored ? [[flag as string, name] as const] : [];
  }),
);

/** Returns the text of a valid `value`. Values with the same meaning have the same text. */
export function optionText(name: StoredOption, value: unknown): string {
  const { kind } = NODE_OPTIONS[name].type;
  if (kind === "duration") return formatDuration(value as number);
  if (kind === "switch") return value === true ? "yes" : "no";
  if (kind === "bindings")
    return inCanonicalOrder(value as string[])
      .map(escaped)
      .join(",");
  return escaped((value as string).replace(/(?<=[^/])\/+$/, ""));
}

/** Returns the value that the binary string `text` stands for. Throws `RangeError` if the option does not take it. */
export function optionValue(name: StoredOption, text: string): unknown {
  const { flag, type, check } = NODE_OPTIONS[name] as OptionSpec<unknown>;
  try {
    const value = parsed(type.kind, text);
    check(flag as string, value);
    return value;
  } catch (cause) {
    const unit = type.kind === "duration" ? " (in milliseconds; write a unit, as in 30s or 2h)" : "";
    const reason = (cause as Error).message.replace(/^option [\w-]+:? /, "");
    throw new RangeError(`invalid value for ${flag}: ${reason}${unit}`, { cause });
  }
}

/** Returns `text` itself if it does not have the syntax of `kind`, so that the option's check refuses it. */
function parsed(kind: string, text: string): unknown {
  if (kind === "duration") return parseDurationMs(text) ?? text;
  if (kind === "bindings") return text === "" ? [] : text.split(",").map(unescaped);
  if (kind !== "switch") return unescaped(text);
  if (!/^(?:yes|no)$/i.test(text)) throw new RangeError("argument must be 'yes' or 'no'");
  return text.toLowerCase() === "yes";
}

/** The first binding that fits a key counts. This drops those that never do, and puts each prefix before the shorter ones that it begins with. */
function inCanonicalOrder(bindings: readonly string[]): readonly string[] {
  const prefixOf = (binding: string): string => binding.slice(0, binding.lastIndexOf("="));
  return bindings
    .filter(
      (each, at) => !bindings.slice(0, at).some((before) => prefixOf(each).startsWith(prefixOf(before))),
    )
    .sort((left, right) => (prefixOf(left) < prefixOf(right) ? 1 : -1));
}

/** Percent-encodes commas, percent signs, and everything but printable ASCII. */
function escaped(text: string): string {
  return text.toWellFormed().replace(/[%,]|[^ -~]+/g, encodeURIComponent);
}

function unescaped(text: string): string {
  return decodeURIComponent(text.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`));
}
