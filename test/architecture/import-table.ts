/** Checks the imports of one file against the list of modules. */
import { posix } from "node:path";
import { importedModules } from "./imports.ts";
import { MODULES, wordsOf } from "./modules.ts";

/** How `source`, the text of `file`, violates the list; empty when it does not. */
export function violations(file: string, source: string): readonly string[] {
  const module = moduleOf(file);
  if (MODULES[module] === undefined) return [`${file}: module '${module}' is not in the list`];
  return importedModules(source).flatMap((specifier) => {
    const reason = forbidden(file, module, specifier);
    return reason === null ? [] : [`${file}: ${reason}`];
  });
}

function forbidden(file: string, module: string, specifier: string): string | null {
  const { imports, external } = MODULES[module];
  if (specifier.startsWith(".")) {
    const target = posix.normalize(posix.join(posix.dirname(file), specifier));
    if (!target.endsWith(".ts") && !specifier.includes("${")) return `'${specifier}' lacks its extension`;
    const isAllowed = [module, ...wordsOf(imports)].some(
      (each) => each === moduleOf(target) || target === each || target === `src/${each}`,
    );
    return isAllowed ? null : `'${module}' must not import '${target}'`;
  }
  const allowed = wordsOf(external);
  if (specifier.startsWith("node:")) {
    const isAllowed = allowed.includes("node:*") || allowed.includes(specifier);
    return isAllowed ? null : `'${module}' must not import '${specifier}'`;
  }
  const name = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
  return allowed.includes(name) ? null : `'${module}' must not import the package '${name}'`;
}

/** `src/raft/log.ts` is in module raft, `src/index.ts` in index, `cli/a/b.ts` in cli. */
function moduleOf(file: string): string {
  const parts = file.split("/");
  const name = parts[0] === "src" ? parts[1] : parts[0];
  return (name ?? "").replace(/\.ts$/, "");
}
