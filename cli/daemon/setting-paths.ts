/**
 * Gives the paths among the settings one meaning. `~` is the home directory, wherever it is written. A relative path in a configuration
 * file starts at that file's folder. Only a command line, which is typed in a working directory, may name data relative to it.
 */
import { existsSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { isProviderSeed } from "../../src/foundation/config/seed-source.ts";
import { homeFolder } from "../../src/runtime/run/state-folder.ts";
import { UsageError } from "../usage-error.ts";
import { FLAGS, type FlagName, type FlagValues } from "./flags.ts";

/** Where settings were written. */
export interface PathOrigin {
  /** Returns the name of a setting for an error message. */
  readonly nameOf: (flag: FlagName) => string;
  /** The folder of a configuration file, or the kind of source that has none. */
  readonly base: { readonly folder: string } | "environment" | "command-line";
}

/** The paths in the seeds of providers. A program without a slash is looked up in `PATH`. */
const PATH_IN_SEED = /(?<=^file:\s*)\S.*|(?<=^k8s:.*;\s*account=)[^;]+/s;
const PROGRAM_IN_SEED = /(?<=^exec:\s*)(?:"[^"]*\/[^"]*"|'[^']*\/[^']*'|[^\s"']*\/[^\s"']*)(?=\s|$)/;
const URL_SCHEME = /^[a-z][a-z0-9+]+:/i;

/** Returns `values` with their paths resolved. Throws `UsageError` for a path whose meaning would depend on the working directory. */
export function withResolvedPaths(values: FlagValues, origin: PathOrigin): FlagValues {
  const resolved = Object.entries(values).map(([name, value]) => {
    const flag = name as FlagName;
    const { placeholder } = FLAGS[flag];
    const pathOf = (text: string): string => resolvePath(text, flag, origin);
    if (Array.isArray(value) && (flag === "seed" || flag === "replica-of"))
      return [flag, value.map((seed: string) => withSeedPaths(seed, pathOf))];
    if (typeof value !== "string" || value === "") return [flag, value];
    const isPath =
      placeholder === "file" ||
      placeholder === "dir" ||
      (placeholder === "location" && !URL_SCHEME.test(value));
    return [flag, isPath ? pathOf(value) : value];
  });
  return Object.fromEntries(resolved);
}

function withSeedPaths(seed: string, pathOf: (text: string) => string): string {
  if (!isProviderSeed(seed)) return seed;
  return seed.replace(PATH_IN_SEED, pathOf).replace(PROGRAM_IN_SEED, (word) => {
    const program = word.replace(/^(["'])(.*)\1$/, "$2");
    const path = pathOf(program);
    return path === program ? word : path.includes('"') ? `'${path}'` : `"${path}"`;
  });
}

function resolvePath(text: string, flag: FlagName, { nameOf, base }: PathOrigin): string {
  if (isAbsolute(text)) return text;
  const refuse = (reason: string): never => {
    throw new UsageError(`${nameOf(flag)}: '${text}' ${reason}: write an absolute path`);
  };
  // A missing file is an error, but a missing directory would be created empty.
  const holdsData = ["dir", "location"].includes(FLAGS[flag].placeholder ?? "");
  let path = typeof base === "object" ? resolve(base.folder, text) : text;
  if (text.startsWith("~")) {
    if (!/^~([/\\]|$)/.test(text) || !isAbsolute(homeFolder()))
      refuse("does not begin with this user's home directory");
    path = join(homeFolder(), text.slice(1));
  } else if (base === "environment" && holdsData) refuse("depends on the working directory");
  // Releases up to 0.9.0 took every such path as relative to the working directory.
  if (holdsData && resolve(path) !== resolve(text) && existsSync(text))
    refuse(`means ${path}, but the working directory has ${resolve(text)}`);
  return path;
}
