/**
 * The kinds of value that an option of a node can have. Each carries its default and its limits and checks what a program
 * gave. How people write a value (units, lists) is the command line's affair, which reads the same description.
 */
import { parseAddress } from "../../foundation/base/address.ts";
import { describe } from "../../foundation/base/arguments.ts";
import { parseFsync } from "../../foundation/base/fsync-policy.ts";
import { keyspaceFlags, NO_KEY_MISSES } from "./keyspace-flags.ts";
import { CUSTOM_PREFIX, isProviderSeed, parseSeedSource } from "./seed-source.ts";

/** Where an option stands in `--help` and on the reference page. */
export type OptionGroup =
  "finding" | "replica" | "listening" | "security" | "cluster" | "disk" | "backup" | "holding" | "process";

/**
 * Who decides an option.
 *
 * - `machine`: each node for itself.
 * - `cluster`: the option decides which keys exist, what they mean or how safe they are. The cluster takes it from its founder, the
 *   other nodes inherit it, and a node with another value is refused.
 * - `founding`: the cluster takes it from its founder, and no later start reads it.
 *
 * @see docs/guides/cluster-settings.md
 */
export type OptionScope = "machine" | "cluster" | "founding";

export interface OptionWords<Flag extends string | null> {
  /** `resp-port` is `--resp-port`, `CREMA_RESP_PORT` and a field of the configuration file. null: for programs only. */
  readonly flag: Flag;
  readonly group: OptionGroup;
  readonly scope: OptionScope;
  /** One line for people. */
  readonly meaning: string;
  /** The default in words, where its value alone would not say it. */
  readonly defaultText?: string;
  /** What stands behind the flag in the help text, where the kind alone would not say it. */
  readonly placeholder?: string;
  /**
   * The node tells nobody its value. People give it in the environment or in a configuration file: what stands on a command line is read by
   * everybody on the machine.
   */
  readonly isSecret?: true;
}

/** How a value is written and what limits it has. */
export type OptionKind =
  | {
      readonly kind:
        | "addresses"
        | "address"
        | "names"
        | "bindings"
        | "prefixes"
        | "host"
        | "switch"
        | "fsync";
    }
  | { readonly kind: "integer" | "integer-or-auto"; readonly least: number; readonly most: number }
  /** Milliseconds, bytes or a plain number. `zeroIsNone`: 0 is allowed too, and means that there is no limit or that nothing is done. */
  | {
      readonly kind: "duration" | "bytes" | "number";
      readonly least: number;
      readonly most: number;
      readonly zeroIsNone: boolean;
    }
  | { readonly kind: "text"; readonly charactersMax: number }
  | { readonly kind: "choice"; readonly choices: readonly string[] };

/** What is said of any option. */
export interface OptionDescription extends OptionWords<string | null> {
  readonly type: OptionKind;
  readonly default: unknown;
}

export interface OptionSpec<Value, Flag extends string | null = string | null> extends OptionWords<Flag> {
  readonly type: OptionKind;
  readonly default: Value;
  /** Throws `TypeError` or `RangeError` that names the option and what it takes. */
  readonly check: (name: string, value: Value) => void;
}

/** The value that an option has in a program. */
export type OptionValue<Spec> = Spec extends OptionSpec<infer Value> ? Value : never;

export function addresses<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<readonly string[], Flag> {
  const check = (name: string, texts: readonly string[]): void => {
    if (!Array.isArray(texts)) throw new TypeError(`option ${name} must be a list of host:port`);
    for (const text of texts) {
      if (typeof text !== "string" || !isProviderSeed(text)) checkAddress(name, text);
      else if (!text.startsWith(CUSTOM_PREFIX)) parseSeedSource(text);
    }
  };
  return { ...words, type: { kind: "addresses" }, default: Object.freeze([]), check };
}

/** `host` or `host:port`; null where there is a default that only the running node knows. */
export function address<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<string | null, Flag> {
  const check = (name: string, text: string | null): void => {
    if (text !== null) checkAddress(name, text);
  };
  return { ...words, type: { kind: "address" }, default: null, check };
}

/** Names of a machine, without ports; `*` stands for any. */
export function names<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<readonly string[], Flag> {
  const check = (name: string, texts: readonly string[]): void => {
    if (!Array.isArray(texts)) throw new TypeError(`option ${name} must be a list of host names`);
    const wrong = texts.find((text) => typeof text !== "string" || !isNameOrAny(text));
    if (wrong !== undefined)
      throw new TypeError(`option ${name}: '${wrong}' is not a host name without a port`);
  };
  return { ...words, type: { kind: "names" }, default: Object.freeze([]), check };
}

export function isBinding(text: string): boolean {
  return /^.+=[^=]+$/s.test(text);
}

/** `prefix=name`, both not empty. */
export function bindings<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<readonly string[], Flag> {
  const check = (name: string, texts: readonly string[]): void => {
    if (!Array.isArray(texts)) throw new TypeError(`option ${name} must be a list of prefix=name`);
    const wrong = texts.find((text) => typeof text !== "string" || !isBinding(text));
    if (wrong !== undefined) throw new TypeError(`option ${name}: '${wrong}' is not prefix=name`);
  };
  return { ...words, type: { kind: "bindings" }, default: Object.freeze([]), check };
}

/** Up to 256 beginnings of keys, none of them empty. */
export function prefixes<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<readonly string[], Flag> {
  const check = (name: string, texts: readonly string[]): void => {
    if (
      !Array.isArray(texts) ||
      texts.length > 256 ||
      texts.some((text) => typeof text !== "string" || text === "")
    )
      throw new TypeError(`option ${name} must be a list of up to 256 non-empty strings`);
  };
  return { ...words, type: { kind: "prefixes" }, default: Object.freeze([]), check };
}

/** Whether `text` is the name of a machine, or the `*` that stands for any. */
export function isNameOrAny(text: string): boolean {
  return text === "*" || /^[a-z\d_]([\w.-]*[a-z\d_])?$/i.test(text);
}

export function host<const Flag extends string | null>(
  byDefault: string,
  words: OptionWords<Flag>,
): OptionSpec<string, Flag> {
  const check = (name: string, value: string): void => {
    if (typeof value !== "string" || value === "") throw new TypeError(`option ${name} must be a host`);
  };
  return { ...words, type: { kind: "host" }, default: byDefault, check };
}

export function integer<const Flag extends string | null>(
  byDefault: number,
  [least, most]: readonly [least: number, most: number],
  words: OptionWords<Flag>,
): OptionSpec<number, Flag> {
  const check = (name: string, value: number): void => checkInteger(name, value, least, most);
  return { ...words, type: { kind: "integer", least, most }, default: byDefault, check };
}

export function integerOrAuto<const Flag extends string | null>(
  [least, most]: readonly [least: number, most: number],
  words: OptionWords<Flag>,
): OptionSpec<number | "auto", Flag> {
  const check = (name: string, value: number | "auto"): void => {
    if (value === "auto") return;
    if (typeof value === "string") throw new TypeError(`option ${name} must be a number or "auto"`);
    checkInteger(name, value, least, most);
  };
  return { ...words, type: { kind: "integer-or-auto", least, most }, default: "auto", check };
}

/** A port; 0 = any free one. */
export function port<const Flag extends string | null>(
  byDefault: number,
  words: OptionWords<Flag>,
): OptionSpec<number, Flag> {
  return integer(byDefault, [0, PORT_MAX], { placeholder: "port", ...words });
}

/** The port of a door that a program opens only when it names one: null = closed. */
export function doorPort<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<number | null, Flag> {
  const check = (name: string, value: number | null): void => {
    if (value !== null) checkInteger(name, value, 0, PORT_MAX);
  };
  const type = { kind: "integer", least: 0, most: PORT_MAX } as const;
  return { placeholder: "port", ...words, type, default: null, check };
}

export function number<const Flag extends string | null>(
  byDefault: number,
  [least, most]: readonly [least: number, most: number],
  { zeroIsNone = false, ...words }: OptionWords<Flag> & { readonly zeroIsNone?: boolean },
): OptionSpec<number, Flag> {
  const check = (name: string, value: number): void => {
    if (!(value >= least && value <= most) && !(zeroIsNone && value === 0))
      throw new RangeError(
        `option ${name} must be ${zeroIsNone ? "0 or " : ""}${least} .. ${most}, got ${describe(value)}`,
      );
  };
  return { ...words, type: { kind: "number", least, most, zeroIsNone }, default: byDefault, check };
}

/** Milliseconds. With `zeroIsNone` 0 is allowed below `least`. */
export function duration<const Flag extends string | null>(
  byDefault: number,
  limits: readonly [least: number, most: number],
  words: OptionWords<Flag> & { readonly zeroIsNone?: boolean },
): OptionSpec<number, Flag> {
  return amount("duration", byDefault, limits, words);
}

/** Bytes. With `zeroIsNone` 0 is allowed below `least`. */
export function bytes<const Flag extends string | null>(
  byDefault: number,
  limits: readonly [least: number, most: number],
  words: OptionWords<Flag> & { readonly zeroIsNone?: boolean },
): OptionSpec<number, Flag> {
  return amount("bytes", byDefault, limits, words);
}

export function text<const Flag extends string | null>(
  charactersMax: number,
  words: OptionWords<Flag>,
): OptionSpec<string, Flag> {
  const check = (name: string, value: string): void => {
    if (typeof value !== "string" || value.length > charactersMax)
      throw new RangeError(`option ${name} must be a string of at most ${charactersMax} characters`);
  };
  return { ...words, type: { kind: "text", charactersMax }, default: "", check };
}

/** A text that gossip carries and people read. */
export function label<const Flag extends string | null>(
  words: OptionWords<Flag>,
  lengthMax = 64,
): OptionSpec<string, Flag> {
  const spec = text(lengthMax, words);
  const check = (name: string, value: string): void => {
    spec.check(name, value);
    if (/[\p{Cc}\p{Cs}]/u.test(value))
      throw new RangeError(`option ${name} must be text without control characters`);
  };
  return { ...spec, check };
}

/** Letters of Redis' `notify-keyspace-events`. */
export function eventClasses<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<string, Flag> {
  const check = (name: string, value: string): void => {
    if (typeof value !== "string" || keyspaceFlags(value) === null)
      throw new RangeError(
        `option ${name} must consist of Redis notify-keyspace-events flags, got ${value}; ${NO_KEY_MISSES}`,
      );
  };
  return { placeholder: "letters", ...text(32, words), check };
}

/** A folder; null = none. */
export function folder<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<string | null, Flag> {
  const check = (name: string, value: string | null): void => {
    if (value !== null && (typeof value !== "string" || value === ""))
      throw new TypeError(`option ${name} must be a directory path or null`);
    if (value?.startsWith("~/"))
      throw new TypeError(`option ${name} must not begin with ~: use os.homedir()`);
  };
  const type = { kind: "text", charactersMax: PATH_CHARACTERS_MAX } as const;
  return { placeholder: "dir", ...words, type, default: null, check };
}

/** A file; null = none. */
export function file<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<string | null, Flag> {
  return { ...folder(words), placeholder: "file", check: checkFile };
}

/** One of several words; the first is the default. */
export function choice<const Choice extends string, const Flag extends string | null>(
  choices: readonly [Choice, ...Choice[]],
  words: OptionWords<Flag>,
): OptionSpec<Choice, Flag> {
  const [byDefault] = choices;
  const check = (name: string, value: string): void => {
    if (choices.some((each) => each === value)) return;
    const all = `${choices.slice(0, -1).join(", ")} or ${choices.at(-1)}`;
    throw new RangeError(`option ${name} must be ${all}, got ${value}`);
  };
  return { ...words, type: { kind: "choice", choices }, default: byDefault, check };
}

/** Off unless somebody switches it on. */
export function toggle<const Flag extends string | null>(
  words: OptionWords<Flag>,
): OptionSpec<boolean, Flag> {
  const check = (name: string, value: boolean): void => {
    if (typeof value !== "boolean")
      throw new TypeError(`option ${name} must be true or false, got ${describe(value)}`);
  };
  return { ...words, type: { kind: "switch" }, default: false, check };
}

export function fsync<const Flag extends string | null>(
  byDefault: string,
  words: OptionWords<Flag>,
): OptionSpec<string, Flag> {
  const check = (name: string, value: string): void => {
    if (parseFsync(value) === null)
      throw new RangeError(`option ${name} must be always, never or interval:<1 .. 60000 ms>, got ${value}`);
  };
  return { ...words, type: { kind: "fsync" }, default: byDefault, check };
}

const PORT_MAX = 65_535;
const PATH_CHARACTERS_MAX = 4_096;

function amount<const Flag extends string | null>(
  kind: "duration" | "bytes",
  byDefault: number,
  [least, most]: readonly [least: number, most: number],
  { zeroIsNone = false, ...words }: OptionWords<Flag> & { readonly zeroIsNone?: boolean },
): OptionSpec<number, Flag> {
  const check = (name: string, value: number): void => {
    if (!zeroIsNone || value !== 0) checkInteger(name, value, least, most);
  };
  const type = { kind, least, most, zeroIsNone };
  return { ...words, type, default: byDefault, check };
}

function checkInteger(name: string, value: number, least: number, most: number): void {
  if (!Number.isInteger(value) || value < least || value > most) {
    throw new RangeError(`option ${name} must be an integer ${least} .. ${most}, got ${describe(value)}`);
  }
}

function checkFile(name: string, value: string | null): void {
  if (value !== null && (typeof value !== "string" || value === ""))
    throw new TypeError(`option ${name} must be a file path or null`);
}

function checkAddress(name: string, value: string): void {
  // Which port counts when none is named is no matter here.
  if (typeof value !== "string" || parseAddress(value, 1) === null)
    throw new TypeError(`option ${name}: '${value}' is not host:port`);
}
