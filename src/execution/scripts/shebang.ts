/** Parses the first line of a script (`#!lua flags=no-writes`) or of a function library (`#!lua name=mylib`). */
// @public

/** The options that a script declares in its first line, such as `#!lua flags=no-writes`. */
export interface ScriptHeader {
  readonly isReadOnly: boolean;
  /** The script's behaviour while the node is short of memory. With `as-it-goes`, only its commands that need memory fail. */
  readonly whenShortOfMemory: "runs" | "refused" | "as-it-goes";
}

/** The script flags that Redis accepts. Only the first two have an effect here. */
export const SCRIPT_FLAGS: ReadonlySet<string> = new Set([
  "no-writes",
  "allow-oom",
  "allow-stale",
  "no-cluster",
  "allow-cross-slot-keys",
]);

/** Returns the header of `source`, or an error message if it is invalid. */
export function readHeader(source: string): ScriptHeader | string {
  if (!source.startsWith("#!")) return { isReadOnly: false, whenShortOfMemory: "as-it-goes" };
  const [line = ""] = source.split("\n", 1);
  const [engine = "", ...options] = line.trim().split(/ +/);
  if (engine !== "#!lua") return `ERR Unexpected engine in script shebang: ${engine}`;
  if (!source.includes("\n")) return "ERR Invalid script shebang";
  const flags = new Set<string>();
  for (const option of options) {
    if (!option.startsWith("flags=")) return `ERR Unknown lua shebang option: ${option}`;
    for (const flag of option.slice("flags=".length).split(",")) {
      if (flag === "") continue;
      if (!SCRIPT_FLAGS.has(flag)) return `ERR Unexpected flag in script shebang: ${flag}`;
      flags.add(flag);
    }
  }
  return headerOf(flags);
}

/** Returns the header that the flags of a script or function declare. */
export function headerOf(flags: ReadonlySet<string>): ScriptHeader {
  const isReadOnly = flags.has("no-writes");
  return { isReadOnly, whenShortOfMemory: isReadOnly || flags.has("allow-oom") ? "runs" : "refused" };
}

const NAME = /^[A-Za-z0-9_]+$/;

/** The error message for an invalid name of a library or function. */
export const WRONG_NAME =
  "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

export function isLibraryName(name: string): boolean {
  return NAME.test(name);
}

/** Returns the library name from the first line of `source` (`#!lua name=mylib`), or an error message. */
export function readLibraryHeader(source: string): { readonly name: string } | { readonly refusal: string } {
  if (!source.startsWith("#!")) return { refusal: "ERR Missing library metadata" };
  const end = source.indexOf("\n");
  if (end < 0) return { refusal: "ERR Invalid library metadata" };
  const [engine = "", ...options] = wordsOf(source.slice(0, end));
  if (engine.slice(2).toLowerCase() !== "lua")
    return { refusal: `ERR Engine '${engine.slice(2)}' not found` };
  let name: string | null = null;
  for (const option of options) {
    if (!option.toLowerCase().startsWith("name="))
      return { refusal: `ERR Invalid metadata value given: ${option}` };
    if (name !== null)
      return { refusal: "ERR Invalid metadata value, name argument was given multiple times" };
    name = option.slice("name=".length);
  }
  if (name === null) return { refusal: "ERR Library name was not given" };
  return isLibraryName(name) ? { name } : { refusal: `ERR ${WRONG_NAME}` };
}

/** Splits `line` at whitespace outside double quotes, and removes the quotes. */
function wordsOf(line: string): readonly string[] {
  const words = line.match(/(?:[^\s"]|"[^"]*")+/g) ?? [];
  return words.map((word) => word.replaceAll('"', ""));
}
