/**
 * Settings from a JSON, TOML or YAML file: one object whose fields are named like the flags, without the dashes in front.
 * `{ "seed": ["10.0.0.5:7946"], "resp-port": 6380, "no-http": true }`
 */
import { readFileSync } from "node:fs";
import { extname } from "node:path";
import { didYouMean } from "../nearest-name.ts";
import { UsageError } from "../usage-error.ts";
import {
  BACKSLASH_ADVICE,
  type ConfigFormat,
  decodeText,
  isJsonObject,
  ORIGINS_FIELD,
  placeOf,
  readFields,
} from "./config-text.ts";
import { readTomlFields } from "./config-toml.ts";
import { readYamlFields } from "./config-yaml.ts";
import { FILE_FLAGS, FLAGS, type FlagName, type FlagValues, readFlag } from "./flags.ts";

const EXTENSIONS: Readonly<Record<string, ConfigFormat>> = {
  ".json": "json",
  ".jsonc": "json",
  ".toml": "toml",
  ".yaml": "yaml",
  ".yml": "yaml",
};
const READERS = { json: readFields, toml: readTomlFields, yaml: readYamlFields } as const;

/** What the escapes in a double-quoted `C:\new` or `C:\ProgramData` turn into. */
const ESCAPED_IN_PATH = /^[A-Za-z]:.*[\p{Cc}\u00a0\u2028\u2029]|^\.{1,2}[\p{Cc}\u00a0\u2028\u2029]/su;

/** These characters come with text that is copied from a web page, and look like ordinary spaces. */
const NON_BREAKING_SPACE = /[\u00a0\u2007\u202f]/;

/** Reads the file. Throws `UsageError` naming the file, the line and the field for whatever is wrong with it. */
export function readConfigFile(path: string): FlagValues {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new UsageError(`cannot read the configuration file: ${messageOf(error)}`);
  }
  const text = inFile(path, () => decodeText(bytes)).replace(/\r\n?/g, "\n");
  try {
    return readSettings(text, path);
  } catch (error) {
    const offset = text.search(NON_BREAKING_SPACE);
    if (offset < 0 || !(error instanceof UsageError)) throw error;
    throw new UsageError(`${error.message}; the file has a non-breaking space at ${placeOf(text, offset)}`);
  }
}

function readSettings(text: string, path: string): FlagValues {
  const format = formatOf(path, text);
  const fields = inFile(path, () => READERS[format](text));
  const values = fields.map(({ name, value, line }) => {
    const place = line === null ? path : `${path}: line ${line}`;
    const flag = FILE_FLAGS.find((known) => known === name);
    if (flag !== undefined) return readField(flag, value, format, `${place}: "${name}"`);
    if (name === ORIGINS_FIELD && format === "json" && typeof value === "object") return {};
    const isSection = typeof value === "object" && value !== null && !Array.isArray(value);
    const advice = isSection ? "; settings belong at the top level" : didYouMean(name, FILE_FLAGS);
    // After a wrong separator, the name includes the value, which may be a secret.
    const shown = name.replace(/[\s=:].*/s, "...");
    throw new UsageError(`${place}: unknown field "${shown}"${advice}`);
  });
  return Object.assign({}, ...values);
}

/** Runs `read`, and adds the name of the file to its error. */
function inFile<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new UsageError(`${path}: ${messageOf(error)}`);
  }
}

/** The extension decides, or else the first setting. JSON is read under any name. */
function formatOf(path: string, text: string): ConfigFormat {
  const named = EXTENSIONS[extname(path).toLowerCase()];
  if (named === "json" || isJsonObject(text)) return "json";
  if (named !== undefined) return named;
  const first = text.split("\n").find((line) => !/^\s*(#|$)/.test(line)) ?? "";
  if (/^\s*(["']?[\w.-]+["']?\s*=|\[[\w.-]+\])/.test(first)) return "toml";
  return /^(\s*["']?[\w.-]+["']?\s*:|---|%YAML)/.test(first) ? "yaml" : "json";
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function readField(flag: FlagName, value: unknown, format: ConfigFormat, origin: string): FlagValues {
  const { repeats, placeholder } = FLAGS[flag];
  const isPath = placeholder === "file" || placeholder === "dir";
  const texts = (Array.isArray(value) && repeats ? value : [value]).map((element: unknown) => {
    // YAML's scalars arrive as text, which the switch reads itself.
    if (placeholder === null && typeof element !== (format === "yaml" ? "string" : "boolean"))
      throw new UsageError(`${origin} must be true or false`);
    if (typeof element !== "string" && typeof element !== "number" && typeof element !== "boolean")
      throw new UsageError(`${origin} must be a string or a number${repeats ? ", or a list of them" : ""}`);
    if (format !== "json" && isPath && ESCAPED_IN_PATH.test(`${element}`))
      throw new UsageError(`${origin} contains a control character; ${BACKSLASH_ADVICE}`);
    return String(element);
  });
  const read = readFlag(flag, texts, origin);
  // The spelling of a number is lost: 1.10 would become "1.1", and 0x10 "16".
  if (format === "toml" && typeof value === "number" && typeof read[flag] === "string")
    throw new UsageError(`${origin} is text: put its value in quotes`);
  return read;
}
