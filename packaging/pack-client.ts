/**
 * `npm run pack:client -- [FOLDER]`: writes `crema-client-<version>.tgz`, the client, the adapters and tracing without any part of a node.
 * Its entry points are those of `crema-node`, with `crema-node/client` as the main one.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { type BuildOptions, build, type Plugin } from "rolldown";
import { CLIENT_ENTRIES, edgeBuild, writeDeclarations } from "./entries.ts";
import { isInside, licences } from "./packages-inside.ts";
import { earlyTimers, inlineLz4, PORTABLE_GLOBALS } from "./portable.ts";
import { usedDeclarations } from "./used-declarations.ts";

/** These dependencies are bundled too: they would load more slowly, and one has two megabytes of source maps. */
const BUNDLED = ["lru-cache", "xxhash-wasm"];
/** The packages of `mdns:` seeds, which are loaded by name. */
const DEPENDENCIES = ["multicast-dns"];
/** The optional packages that only a node uses. */
const PEERS_OF_NODES = ["@aws-sdk/client-s3", "lmdb"];

/** Parsing is the largest cost of a first `connect`. Functions and classes keep their names for stack traces. */
const MINIFY = {
  compress: { keepNames: { class: true, function: true } },
  mangle: { keepNames: { class: true, function: true } },
  codegen: { asciiOnly: true },
};

const README = `# crema-client

The client of Crema, a strongly consistent key-value store and cache, with its adapters and tracing.

\`\`\`ts
import { CremaClient } from "crema-client";

const crema = await CremaClient.connect({ nodes: ["127.0.0.1:7946"] });
await crema.put("user:123", "Alice");
console.log(await crema.consistentGet("user:123"));
await crema.close();
\`\`\`

The manual is in the folder \`docs\` of Crema's repository.
`;

using root = mkdtempDisposableSync(join(tmpdir(), "crema-client-"));
const lib = join(root.path, "lib");
await build(libraryBuild(lib, "esm"));
await build(libraryBuild(join(lib, "cjs"), "cjs"));
await build(edgeBuild(lib));
writeDeclarations(lib, CLIENT_ENTRIES, usedDeclarations);
writeFileSync(join(root.path, "package.json"), `${JSON.stringify(manifest(), null, 2)}\n`);
writeFileSync(join(root.path, "README.md"), README);
copyFileSync("LICENSE", join(root.path, "LICENSE"));
execFileSync("npm", ["pack", "--loglevel", "error", "--pack-destination", resolve(process.argv[2] ?? ".")], {
  cwd: root.path,
  stdio: "inherit",
});

function libraryBuild(dir: string, format: "esm" | "cjs"): BuildOptions {
  return {
    platform: "node",
    input: CLIENT_ENTRIES,
    transform: PORTABLE_GLOBALS,
    treeshake: { moduleSideEffects: false },
    external: (id) => !/^[./]/.test(id) && !isInside(id) && !BUNDLED.includes(id),
    // Jest has no `import()`.
    output: { dir, format, comments: false, dynamicImportInCjs: false, minify: MINIFY },
    plugins: [
      withoutReplicas(),
      earlyTimers(Object.values(CLIENT_ENTRIES)),
      inlineLz4(),
      format === "esm" && [directBuiltIns(), licences(dir)],
    ],
  };
}

/** The router asks whether a local replica is a `ShardMachine`. A client has none, so it needs only an empty class of that name. */
function withoutReplicas(): Plugin {
  const file = resolve("src/requests/replica/shard-machine.ts");
  return { name: "without-replicas", load: (id) => (id === file ? "export class ShardMachine {}" : null) };
}

/** An `import` of one of Node.js' modules reads all its exports, which loads the parts that Node.js would load only on demand. */
function directBuiltIns(): Plugin {
  const statement = /^import (\{[^}]*\}|\w+) from ("node:[^"]+");$/gm;
  return {
    name: "direct-built-ins",
    renderChunk: (code) =>
      code.replace(
        statement,
        (_, names: string, id: string) =>
          `const ${names.replaceAll(" as ", ": ")} = process.getBuiltinModule(${id});`,
      ),
  };
}

function manifest(): object {
  const full = JSON.parse(readFileSync("package.json", "utf8"));
  const only = (field: string, isKept: (name: string) => boolean): object =>
    Object.fromEntries(Object.entries(full[field]).filter(([name]) => isKept(name)));
  const isPeer = (name: string): boolean => !PEERS_OF_NODES.includes(name);
  const client = full.exports["./client"];
  return {
    name: "crema-client",
    version: full.version,
    description: "The client of Crema, a strongly consistent key-value store and cache.",
    license: full.license,
    type: "module",
    engines: full.engines,
    main: client.require.default,
    types: client.require.types,
    exports: {
      ".": client,
      ...only("exports", (path) => path === "./package.json" || path.slice(2) in CLIENT_ENTRIES),
    },
    dependencies: only("dependencies", (name) => DEPENDENCIES.includes(name)),
    peerDependencies: only("peerDependencies", isPeer),
    peerDependenciesMeta: only("peerDependenciesMeta", isPeer),
  };
}
