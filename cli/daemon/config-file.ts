/**
 * Settings from a JSON file: one object whose fields are named like the flags, without the dashes in front.
 * `{ "seed": ["10.0.0.5:7946"], "resp-port": 6380, "no-http": true }`
 */
import { readFileSync } from "node:fs";
import { didYouMean } from "../nearest-name.ts";
import { UsageError } from "../usage-error.ts";
import { decodeText, readFields } from "./config-text.ts";
import { FILE_FLAGS, FLAGS, type FlagValues, readFlag } from "./flags.ts";

/** Reads the file. Throws `UsageError` naming the file and the field for whatever is wrong with it. */
export function readConfigFile(path: string): FlagValues {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new UsageError(`cannot read the configuration file: ${messageOf(error)}`);
  }
  const values = fieldsOf(bytes, path).map(([field, value]) => {
    const flag = FILE_FLAGS.find((name) => name === field);
    if (flag === undefined)
      throw new UsageError(`${path}: unknown field "${field}"${didYouMean(field, FILE_FLAGS)}`);
    return readFlag(flag, fieldTexts(flag, value, path), `${path}: "${field}"`);
  });
  return Object.assign({}, ...values);
}

function fieldsOf(bytes: Uint8Array, path: string): ReturnType<typeof readFields> {
  try {
    return readFields(decodeText(bytes));
  } catch (error) {
    throw new UsageError(`${path}: ${messageOf(error)}`);
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function fieldTexts(field: keyof typeof FLAGS, value: unknown, path: string): readonly string[] {
  const list = Array.isArray(value) && FLAGS[field].repeats ? value : [value];
  return list.map((element: unknown) => {
    if (FLAGS[field].placeholder === null && typeof element !== "boolean") {
      throw new UsageError(`${path}: "${field}" must be true or false`);
    }
    if (typeof element === "string" || typeof element === "number" || typeof element === "boolean")
      return String(element);
    throw new UsageError(
      `${path}: "${field}" must be a string or a number${FLAGS[field].repeats ? ", or a list of them" : ""}`,
    );
  });
}
