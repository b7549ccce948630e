/**
 * Finds the files that depend on a changed one. Vitest's `--changed` follows only imports, and would miss the tests that start the built program
 * or read the manual. This graph also follows paths in string literals, and maps built files back to their sources.
 */
import { posix } from "node:path";
import { importedModules, withoutComments } from "../../architecture/imports.ts";

const CODE = /\.(ts|mjs|cjs|js)$/;
const TYPE_IMPORT = /\b(?:import|export)\s+type\s[^"';]*?\bfrom\s*"[^"]+"/g;
const LITERAL = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`/g;
/** A word such as "docs" is a path only in a file that has the means to read it. */
const READS_FILES = /"node:(fs|path|child_process)|\/imports\.ts"|import\.meta\.url/;
/** The bundles in `lib/` share their code, so each depends on all of these. */
const BUNDLED = ["src", "cli", "web", "packaging"];
/** The aliases of `vitest.config.ts`. */
const ALIASES: Readonly<Record<string, string>> = {
  "crema-node": "src/index.ts",
  "crema-node/client": "src/client-index.ts",
  "crema-node/local": "src/library/local/index.ts",
};

export class FileGraph {
  /** For each file or folder, the files that depend on it. */
  readonly #dependents = new Map<string, string[]>();

  /** `sources` has the text of each file by its path from the root of the repository. Only code needs its text. */
  constructor(sources: ReadonlyMap<string, string>) {
    for (const [file, source] of sources)
      for (const path of new Set(isCode(file) ? dependenciesOf(file, source) : [])) {
        const dependents = this.#dependents.get(path) ?? [];
        dependents.push(file);
        this.#dependents.set(path, dependents);
      }
  }

  /** Returns `changed` and all files that depend on one of them, directly or not. */
  reachedBy(changed: readonly string[]): ReadonlySet<string> {
    const reached = new Set(changed);
    for (const file of reached) {
      // Other files read only the text of a test file, so its dependencies do not concern them.
      if (file.endsWith(".test.ts") && !changed.includes(file)) continue;
      for (let path = file; path !== "."; path = posix.dirname(path))
        for (const dependent of this.#dependents.get(path) ?? []) reached.add(dependent);
    }
    return reached;
  }
}

export function isCode(file: string): boolean {
  return CODE.test(file);
}

/** The result may have paths that do not exist, which no change then matches. */
function dependenciesOf(file: string, source: string): string[] {
  const code = withoutComments(source).replace(TYPE_IMPORT, "");
  const modules = importedModules(code);
  const imported = modules.flatMap((name) => {
    if (name.startsWith(".")) return sourcesOf(posix.join(posix.dirname(file), name));
    if (!/^crema-node(\/|$)/.test(name)) return [];
    const alias = file.endsWith(".ts") ? ALIASES[name] : undefined;
    return alias === undefined ? BUNDLED : [alias];
  });
  // The product names files only in messages.
  if (file.startsWith("src/")) return imported;
  const readsFiles = READS_FILES.test(code) && !file.startsWith("cli/");
  const named = [...code.matchAll(LITERAL)]
    .flatMap(([literal]) => literal.slice(1, -1).split(/\$\{[^}]*\}/))
    .filter(
      (text) => /^[\w./-]+$/.test(text) && (readsFiles || /\w\.\w/.test(text)) && !modules.includes(text),
    );
  return [...imported, ...named.flatMap((text) => pathsNamedBy(file, text))];
}

/** A path may begin at the root or at the folder of `file`. */
function pathsNamedBy(file: string, text: string): string[] {
  // Such a path only locates the root or an enclosing folder.
  if (!/\w/.test(text)) return [];
  return [posix.join(".", text), posix.join(posix.dirname(file), text)].flatMap((path) =>
    sourcesOf(path.replace(/\/$/, "")),
  );
}

function sourcesOf(path: string): string[] {
  if (/^(lib(\/|$)|dist$)/.test(path)) return BUNDLED;
  const source = path.replace(/^dist\//, "");
  return [source, source.replace(/\.js$/, ".ts")];
}
