/**
 * The kinds of value a `crema-node` setting can have, and how each is read.
 * A setting is text on the command line and in the environment, JSON in a file: all three are read here, once, so that
 * a bad value is refused in the same words wherever it came from.
 */
import { bracketIpv6, parseAddress } from "../../src/foundation/base/address.ts";
import { unreachable } from "../../src/foundation/base/assert.ts";
import { parseFsync } from "../../src/foundation/base/fsync-policy.ts";
import { formatDuration, parseDurationMs } from "../../src/foundation/config/duration.ts";
import {
  isBinding,
  isNameOrAny,
  type OptionDescription,
  type OptionSpec,
} from "../../src/foundation/config/option-kinds.ts";
import { isProviderSeed, parseSeedSource, splitSeeds } from "../../src/foundation/config/seed-source.ts";
import { formatByteSize, parseByteSize } from "../byte-size.ts";
import { UsageError } from "../usage-error.ts";
import { CONFIG_FORMATS, type ConfigFormat } from "./config-text.ts";

/** One setting of the daemon. `Value` is what the program works with. */
export interface Flag<Value> {
  /** What stands behind the flag in the help text; null for a switch, which takes no value. */
  readonly placeholder: string | null;
  readonly meaning: string;
  /** The default as people read it; null when there is none. */
  readonly defaultText: string | null;
  /** May be given more than once. */
  readonly repeats: boolean;
  /** Reads one or more texts. `origin` names where they came from (`--port`, `CREMA_PORT`, ...) in the error. */
  read(texts: readonly string[], origin: string): Value;
}

export interface FlagWords {
  readonly meaning: string;
  readonly defaultText?: string;
  readonly placeholder?: string;
}

const ON: readonly string[] = ["true", "1", "yes", "on"];
const OFF: readonly string[] = ["false", "0", "no", "off"];

/** The largest size that is shown and taken; a program may say more. */
const BYTES_TYPED_MAX = 2 ** 50;

/** An option of a node as people write it. `defaultText`: of `crema-node`, where it has another default than the node. */
export function flagOfOption(spec: OptionDescription, defaultText?: string): Flag<unknown> {
  const { type, meaning, placeholder } = spec;
  const standard = defaultText ?? spec.defaultText ?? defaultOf(spec);
  const words: FlagWords = {
    meaning,
    ...(placeholder === undefined ? {} : { placeholder }),
    ...(standard === null ? {} : { defaultText: standard }),
  };
  switch (type.kind) {
    case "addresses":
      return addressesFlag(words);
    case "address":
      return addressFlag(words);
    case "names":
      return namesFlag(words);
    case "bindings":
      return bindingsFlag(words);
    case "prefixes":
      return severalValues(described(words, "prefix"), () => {});
    case "host":
      return hostFlag(words);
    case "integer":
      return integerFlag(type.least, type.most, words);
    case "integer-or-auto":
      return integerOrAutoFlag(type.least, type.most, words);
    case "number":
      return numberFlag(type, words);
    case "duration":
      return durationFlag(type, words);
    case "bytes":
      return byteSizeFlag({ ...type, most: Math.min(type.most, BYTES_TYPED_MAX) }, words);
    case "text":
      return checkedBy(spec as OptionSpec<string>, textFlag(type.charactersMax, words));
    case "choice":
      return choiceFlag(type.choices, words);
    case "switch":
      return switchFlag(words);
    case "fsync":
      return fsyncFlag(words);
    default:
      return unreachable(type);
  }
}

/** Adds the option's own check, with the origin of the value in its message. */
function checkedBy({ check }: OptionSpec<string>, flag: Flag<string>): Flag<string> {
  const read = (texts: readonly string[], origin: string): string => {
    const value = flag.read(texts, origin);
    try {
      check(origin, value);
    } catch (error) {
      throw new UsageError((error as Error).message.replace(/^option /, ""));
    }
    return value;
  };
  return { ...flag, read };
}

/** The default as people write it; null where there is none. */
function defaultOf({ type, default: value }: OptionDescription): string | null {
  if (type.kind === "duration") return formatDuration(Number(value));
  if (type.kind === "bytes") return formatByteSize(Number(value));
  const isNothing = value === null || value === "" || value === false || Array.isArray(value);
  return isNothing ? null : String(value);
}

/** Seeds: comma-separated, repeatable. The texts are kept as given; the node resolves them again and again. */
export function addressesFlag(words: FlagWords): Flag<readonly string[]> {
  return severalValues(described(words, "host:port"), checkSeed, splitSeeds);
}

/** Names of a machine, or `*`: comma-separated, repeatable. */
export function namesFlag(words: FlagWords): Flag<readonly string[]> {
  return severalValues(described(words, "name"), (text, origin) => {
    if (!isNameOrAny(text)) throw new UsageError(`${origin}: '${text}' is not a host name without a port`);
  });
}

/** What begins so belongs there: comma-separated, repeatable. */
export function bindingsFlag(words: FlagWords): Flag<readonly string[]> {
  return severalValues(described(words, "prefix=name"), (text, origin) => {
    if (!isBinding(text)) throw new UsageError(`${origin}: '${text}' is not prefix=name`);
  });
}

/** `host` or `host:port`. */
export function addressFlag(words: FlagWords): Flag<string> {
  return singleValue(described(words, "host[:port]"), (text, origin) => {
    const address = bracketIpv6(text);
    checkAddress(address, origin);
    return address;
  });
}

/** An interface or name to bind, without a port. */
export function hostFlag(words: FlagWords): Flag<string> {
  return singleValue(described(words, "host"), (text, origin) => {
    const asAddress = text.includes(":") ? `[${text}]` : text;
    if (parseAddress(asAddress, 1) === null)
      throw new UsageError(`${origin}: '${text}' is not a host name or address`);
    return text;
  });
}

export function integerFlag(least: number, most: number, words: FlagWords): Flag<number> {
  return singleValue(described(words, "n"), (text, origin) => {
    const value = Number(text);
    if (!/^-?\d+$/.test(text) || value < least || value > most) {
      throw new UsageError(`${origin}: '${text}' is not an integer ${least} .. ${most}`);
    }
    return value;
  });
}

function integerOrAutoFlag(least: number, most: number, words: FlagWords): Flag<number | "auto"> {
  return singleValue(described(words, "n|auto"), (text, origin) => {
    if (text === "auto") return text;
    if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
    throw new UsageError(`${origin}: '${text}' is not an integer ${least} .. ${most}, or auto`);
  });
}

export function numberFlag({ least, most, zeroIsNone }: AmountLimits, words: FlagWords): Flag<number> {
  return singleValue(described(words, "n"), (text, origin) => {
    const value = Number(text);
    const isAllowed = (value >= least && value <= most) || (zeroIsNone && text[0] !== "-" && value === 0);
    if (!/^-?\d+(\.\d+)?$/.test(text) || !isAllowed) {
      throw new UsageError(`${origin}: '${text}' is ${neither(zeroIsNone)}a number ${least} .. ${most}`);
    }
    return value;
  });
}

/** Milliseconds, bytes or a plain number. `zeroIsNone`: 0 is taken, too, though it is less than `least`. */
export interface AmountLimits {
  readonly least: number;
  readonly most: number;
  readonly zeroIsNone: boolean;
}

/** A duration; the value is in milliseconds. */
export function durationFlag({ least, most, zeroIsNone }: AmountLimits, words: FlagWords): Flag<number> {
  return singleValue(described(words, "duration"), (text, origin) => {
    const valueMs = parseDurationMs(text);
    const isNone = valueMs === 0 && zeroIsNone;
    if (valueMs === null || valueMs > most || (valueMs < least && !isNone)) {
      const range = `a duration ${formatDuration(least)} .. ${formatDuration(most)}`;
      throw new UsageError(`${origin}: '${text}' is ${neither(zeroIsNone)}${range}, like 250ms, 25s or 10m`);
    }
    return valueMs;
  });
}

/** A size; the value is in bytes. */
export function byteSizeFlag({ least, most, zeroIsNone }: AmountLimits, words: FlagWords): Flag<number> {
  return singleValue(described(words, "size"), (text, origin) => {
    const bytes = parseByteSize(text);
    const isNone = bytes === 0 && zeroIsNone;
    if (bytes === null || bytes > most || (bytes < least && !isNone)) {
      const range = `a size ${formatByteSize(least)} .. ${formatByteSize(most)}`;
      throw new UsageError(`${origin}: '${text}' is ${neither(zeroIsNone)}${range}, like 512kb, 64mb or 1gb`);
    }
    return bytes;
  });
}

export function fsyncFlag(words: FlagWords): Flag<string> {
  return singleValue(described(words, "always|interval:<ms>|never"), (text, origin) => {
    if (parseFsync(text) === null)
      throw new UsageError(`${origin}: '${text}' is not always, never or interval:<ms>, like interval:100`);
    return text;
  });
}

export function textFlag(charactersMax: number, words: FlagWords): Flag<string> {
  return singleValue(described(words, "text"), (text, origin) => {
    if (text.length > charactersMax)
      throw new UsageError(`${origin}: longer than ${charactersMax} characters`);
    return text;
  });
}

export function choiceFlag<Choice extends string>(
  choices: readonly Choice[],
  words: FlagWords,
): Flag<Choice> {
  return singleValue(described(words, choices.join("|")), (text, origin) => {
    const chosen = choices.find((choice) => choice === text);
    if (chosen === undefined)
      throw new UsageError(`${origin}: '${text}' is not one of ${choices.join(", ")}`);
    return chosen;
  });
}

/** A count from 1 to `most`, or `auto`. */
export function countFlag(most: number, words: FlagWords): Flag<number | "auto"> {
  return singleValue(described(words, "auto|n"), (text, origin) => {
    if (text === "auto") return text;
    if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= most) return Number(text);
    throw new UsageError(`${origin}: '${text}' is neither auto nor an integer 1 .. ${most}`);
  });
}

/** True when named on the command line; `true` or `false` elsewhere. */
export function switchFlag(words: FlagWords): Flag<boolean> {
  const flag = singleValue(described(words, ""), (text, origin) => {
    if (ON.includes(text.toLowerCase())) return true;
    if (OFF.includes(text.toLowerCase())) return false;
    throw new UsageError(`${origin}: '${text}' is neither true nor false`);
  });
  return { ...flag, placeholder: null };
}

/** A switch that may name a file format. On without one means JSON; null is off. */
export function formatFlag(words: FlagWords): Flag<ConfigFormat | null> {
  const format = choiceFlag(CONFIG_FORMATS, { ...words, placeholder: "[format]" });
  return {
    ...format,
    read(texts, origin) {
      const text = (texts.at(-1) ?? "").trim().toLowerCase();
      if (text === "" || ON.includes(text)) return "json";
      return OFF.includes(text) ? null : format.read([text], origin);
    },
  };
}

function described(words: FlagWords, placeholder: string): Omit<Flag<never>, "read" | "repeats"> {
  return {
    placeholder: words.placeholder ?? placeholder,
    meaning: words.meaning,
    defaultText: words.defaultText ?? null,
  };
}

function singleValue<Value>(
  description: Omit<Flag<never>, "read" | "repeats">,
  readOne: (text: string, origin: string) => Value,
): Flag<Value> {
  return {
    ...description,
    repeats: false,
    read(texts, origin) {
      if (texts.length > 1)
        throw new UsageError(`${origin} was given ${texts.length} times; it takes one value`);
      const text = (texts[0] ?? "").trim();
      if (text === "") throw new UsageError(`${origin} needs a value: ${description.placeholder}`);
      return readOne(text, origin);
    },
  };
}

function severalValues(
  description: Omit<Flag<never>, "read" | "repeats">,
  check: (text: string, origin: string) => void,
  split: (text: string) => readonly string[] = (text) => text.split(","),
): Flag<readonly string[]> {
  return {
    ...description,
    repeats: true,
    read(texts, origin) {
      const values = texts
        .flatMap(split)
        .map((text) => text.trim())
        .filter((text) => text !== "");
      if (values.length === 0) throw new UsageError(`${origin} needs a value: ${description.placeholder}`);
      for (const value of values) check(value, origin);
      return values;
    },
  };
}

function neither(zeroIsNone: boolean): string {
  return zeroIsNone ? "neither 0 nor " : "not ";
}

function checkSeed(text: string, origin: string): void {
  try {
    if (isProviderSeed(text)) parseSeedSource(text);
    else checkAddress(text, origin);
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(`${origin}: ${error.message}`) : error;
  }
}

function checkAddress(text: string, origin: string): void {
  if (parseAddress(text, 1) === null) throw new UsageError(`${origin}: '${text}' is not host:port`);
}
