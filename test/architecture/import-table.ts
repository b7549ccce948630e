/** Checks the imports of one file against the lists in `modules.ts`. */
import { posix } from "node:path";
import { importedModules, readSource } from "./imports.ts";
import { AREAS, MODULES, wordsOf } from "./modules.ts";

/** How `source`, the text of `file`, violates the list; empty when it does not. */
export function violations(file: string, source: string): readonly string[] {
  const module = moduleOf(file);
  if (MODULES[module] === undefined) return [`${file}: module '${module}' is not in the list`];
  return importedModules(source).flatMap((specifier) => {
    const reason = forbidden(file, module, specifier);
    return reason === null ? [] : [`${file}: ${reason}`];
  });
}

/** The public ones among `files` that no file imports by that right. */
export function needlesslyPublic(files: readonly string[]): readonly string[] {
  const needed = new Set(
    files.flatMap((file) => {
      const listed = wordsOf(MODULES[moduleOf(file)].imports);
      const isPartial = (target: string): boolean => listed.includes(`${moduleOf(target)}:public`);
      return importedFiles(file, readSource(file)).filter(isPartial);
    }),
  );
  return files.filter((file) => isPublic(file) && !needed.has(file));
}

function isPublic(file: string): boolean {
  return /^\/\/ @public$/m.test(readSource(file));
}

function importedFiles(file: string, source: string): readonly string[] {
  return importedModules(source)
    .filter((specifier) => specifier.startsWith("."))
    .map((specifier) => resolve(file, specifier));
}

function resolve(file: string, specifier: string): string {
  return posix.normalize(posix.join(posix.dirname(file), specifier));
}

function forbidden(file: string, module: string, specifier: string): string | null {
  const { imports, external } = MODULES[module];
  if (specifier.startsWith(".")) {
    const target = resolve(file, specifier);
    if (!target.endsWith(".ts") && !specifier.includes("${")) return `'${specifier}' lacks its extension`;
    if (depthOf(target) < depthOf(file)) return `'${target}' lies above the area '${file.split("/")[1]}'`;
    const listed = [module, ...wordsOf(imports)];
    if (listed.includes(moduleOf(target))) return null;
    if (!listed.includes(`${moduleOf(target)}:public`)) return `'${module}' must not import '${target}'`;
    return isPublic(target) ? null : `'${module}' must not import '${target}', which is not public`;
  }
  const allowed = wordsOf(external);
  if (specifier.startsWith("node:")) {
    const isAllowed = allowed.includes("node:*") || allowed.includes(specifier);
    return isAllowed ? null : `'${module}' must not import '${specifier}'`;
  }
  const name = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
  return allowed.includes(name) ? null : `'${module}' must not import the package '${name}'`;
}

/** Returns the position of a file's area, counted from the top. Entry points and programs lie above all areas, at -1. */
function depthOf(file: string): number {
  return file.startsWith("src/") ? Object.keys(AREAS).indexOf(file.split("/")[1]) : -1;
}

/** `src/consensus/raft/log.ts` is in module raft, `src/index.ts` in index, `cli/daemon/flags.ts` in cli. */
export function moduleOf(file: string): string {
  const parts = file.split("/");
  const name = parts[0] === "src" ? parts[AREAS[parts[1]] ? 2 : 1] : parts[0];
  return (name ?? "").replace(/\.ts$/, "");
}
