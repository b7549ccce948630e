/** Reads and writes configuration files in TOML. Error messages never quote the file, which may hold secrets. */
import { onDemand } from "../on-demand.ts";
import { BACKSLASH_ADVICE, type ConfigField } from "./config-text.ts";

type Toml = typeof import("smol-toml");

/** Advice for the parser's messages. The first match applies. */
const ADVICE: readonly (readonly [message: RegExp, advice: string])[] = [
  [/redefine/, "a setting is given twice: remove one"],
  [/escape/, BACKSLASH_ADVICE],
  [/key/, "write one setting per line, as name = value"],
  [/./, 'put text, addresses, sizes and durations in straight quotes, as in max-memory = "256mb"'],
];

/** The top-level fields of `text`. Throws an `Error` that names line, column and cause. */
export function readTomlFields(text: string): readonly ConfigField[] {
  const lines = text.split("\n");
  return Object.entries(parse(text)).map(([name, value]) => {
    const line = lineOf(name, lines);
    // A date or time is passed on as it was written, since the parser turns an impossible day into another.
    const written = value instanceof Date ? /=\s*([^#]*)/.exec(lines[(line ?? 0) - 1] ?? "")?.[1] : undefined;
    return { name, value: written?.trim() ?? value, line };
  });
}

export function tomlText(fields: Readonly<Record<string, unknown>>): string {
  return `${onDemand<Toml>("smol-toml").stringify(fields).trimEnd()}\n`;
}

function parse(text: string): Record<string, unknown> {
  const toml = onDemand<Toml>("smol-toml");
  try {
    return toml.parse(text);
  } catch (error) {
    if (!(error instanceof toml.TomlError)) throw error;
    const cause = (error.message.split("\n")[0] ?? "").replace("Invalid TOML document: ", "");
    const advice = ADVICE.find(([message]) => message.test(cause))?.[1];
    throw new Error(`line ${error.line}, column ${error.column}: invalid TOML (${cause}); ${advice}`);
  }
}

/** The parser keeps no positions, so this finds the first line that begins with the key or its table. */
function lineOf(name: string, lines: readonly string[]): number | null {
  const at = lines.findIndex((line) => /^[\s["']*([^\s"'=.\]]+)["']?\s*[=.\]]/.exec(line)?.[1] === name);
  return at < 0 ? null : at + 1;
}
