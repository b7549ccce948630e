/**
 * Reads JSON as people save it: with a byte order mark or in UTF-16, as Windows editors and PowerShell do, with comments, and with a
 * comma behind the last field. What is ambiguous or broken is refused with its place and cause.
 */
import type { Node, ParseError } from "jsonc-parser";
import { fileText, unknownEncoding } from "../../src/foundation/encoding/file-text.ts";
import { onDemand } from "../on-demand.ts";

export const CONFIG_FORMATS = ["json", "toml", "yaml"] as const;
export type ConfigFormat = (typeof CONFIG_FORMATS)[number];

/** The field in which `--print-config` names the origins of its values. It is ignored when the file is read. */
export const ORIGINS_FIELD = "origins";

/** One top-level field of a configuration file. */
export interface ConfigField {
  readonly name: string;
  readonly value: unknown;
  /** Counted from 1; null if unknown. */
  readonly line: number | null;
}

export const BACKSLASH_ADVICE =
  "a backslash in double quotes begins an escape: put a Windows path in single quotes";

/** A line such as `name = 1` or `name: 1`. */
const OTHER_FORMAT = /^[ \t]*[\w.-]+[ \t]*[=:]/m;

/** The text of a file. Throws an `Error` that names the cause when `bytes` are none. */
export function decodeText(bytes: Uint8Array): string {
  const text = fileText(bytes);
  if (text.includes("\ufffd") || text.includes("\0")) throw unknownEncoding();
  return text;
}

/** Whether `text` is one JSON object, with or without comments. */
export function isJsonObject(text: string): boolean {
  if (!/^\s*[{/]/.test(text)) return false;
  const errors: ParseError[] = [];
  onDemand<typeof import("jsonc-parser")>("jsonc-parser").parseTree(text, errors, {
    allowTrailingComma: true,
  });
  return errors.length === 0;
}

/** The fields of the one object in `text`, in their order. Throws an `Error` that names line, column and cause. */
export function readFields(text: string): readonly ConfigField[] {
  const jsonc = onDemand<typeof import("jsonc-parser")>("jsonc-parser");
  const errors: ParseError[] = [];
  const root = jsonc.parseTree(text, errors, { allowTrailingComma: true });
  const [error] = errors;
  if (error !== undefined && !/^\s*\{/m.test(text) && OTHER_FORMAT.test(text))
    throw new Error(
      'expected JSON, such as { "resp-port": 6380 }: name a TOML or YAML file *.toml or *.yaml',
    );
  if (error !== undefined)
    throw new Error(
      `${placeOf(text, error.offset)}: ${causeOf(text, error, jsonc.printParseErrorCode(error.error))}`,
    );
  if (root?.type !== "object")
    throw new Error("the file must contain one JSON object with settings as fields");
  const fields = new Map<string, ConfigField>();
  for (const { children } of root.children ?? []) {
    const [name, value] = children as [Node, Node];
    if (fields.has(name.value))
      throw new Error(`${placeOf(text, name.offset)}: "${name.value}" is given twice`);
    fields.set(name.value, {
      name: name.value,
      value: jsonc.getNodeValue(value),
      line: lineAt(text, name.offset),
    });
  }
  return [...fields.values()];
}

export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}

export function placeOf(text: string, offset: number): string {
  const before = text.slice(0, offset).split("\n");
  return `line ${before.length}, column ${(before.at(-1)?.length ?? 0) + 1}`;
}

/** Never quotes the file, which may hold secrets. */
function causeOf(text: string, { offset }: ParseError, name: string): string {
  const found = text.slice(offset).match(/^\s*(\S)/)?.[1];
  if (found === undefined) return "unexpected end of file";
  if ("\u201c\u201d\u201e\u00ab\u00bb'\u2018\u2019`".includes(found))
    return `strings need straight double quotes ("), not ${found}`;
  return name.replace(/(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase();
}
