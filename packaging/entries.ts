/** The entry points that the packages `crema-node` and `crema-client` share, and the way in which both ship their types. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { BuildOptions } from "rolldown";

/** The entry points that need no node, by their names in `exports`. */
export const CLIENT_ENTRIES = {
  client: "src/client-index.ts",
  keyv: "src/library/adapters/keyv.ts",
  opentelemetry: "src/opentelemetry.ts",
  "express-session": "src/library/adapters/express-session.ts",
  "fastify-session": "src/library/adapters/fastify-session.ts",
  "express-rate-limit": "src/library/adapters/express-rate-limit.ts",
  "rate-limiter-flexible": "src/library/adapters/rate-limiter-flexible.ts",
  next: "src/library/adapters/next.ts",
  unstorage: "src/library/adapters/unstorage.ts",
};

/** Builds one file without modules of Node.js, for the edge runtime of Next.js. */
export function edgeBuild(folder: string): BuildOptions {
  return {
    platform: "neutral",
    input: "src/library/adapters/edge-runtime.ts",
    output: { file: join(folder, "edge-runtime.js"), format: "esm", comments: false },
  };
}

/** Returns the declarations that `tsc` has written for `entries`, and all files to which they refer, by their paths. */
function allDeclarations(entries: readonly string[]): ReadonlyMap<string, string> {
  const files = new Map(entries.map((file) => [file, readFileSync(file, "utf8")]));
  for (const [file, text] of files)
    for (const [, path = ""] of text.matchAll(/(?:from |import\()"(\.[^"]+)\.ts"/g))
      files.getOrInsertComputed(join(dirname(file), `${path}.d.ts`), (other) => readFileSync(other, "utf8"));
  return files;
}

/**
 * Writes the declarations of `entries` into `folder`. They count as CommonJS, which TypeScript lets every kind of module import. Beside
 * each ES module lies a line that exports them again. The folders `types` and `cjs` are marked as CommonJS.
 */
export function writeDeclarations(
  folder: string,
  entries: Readonly<Record<string, string>>,
  select = allDeclarations,
): void {
  const roots = Object.values(entries).map((source) => join("dist", source.replace(/\.ts$/, ".d.ts")));
  for (const [file, text] of select(roots)) {
    const target = join(folder, "types", relative("dist", file));
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, text);
  }
  for (const [name, source] of Object.entries(entries))
    writeFileSync(
      join(folder, `${name}.d.ts`),
      `export * from "./types/${source.replace(/\.ts$/, ".js")}";\n`,
    );
  for (const name of ["cjs", "types"])
    writeFileSync(join(folder, name, "package.json"), '{"type":"commonjs"}\n');
}
