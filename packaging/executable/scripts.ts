/** Bundles the programs and their packages into the scripts that the launcher runs. */
import { resolve } from "node:path";
import { type InputOptions, type OutputOptions, type Plugin, rolldown } from "rolldown";
import { inlineLz4, PORTABLE_GLOBALS, replaced } from "../portable.ts";
import { LAUNCHER, SERVICES } from "./assets.ts";

/** A script in CommonJS. */
export interface BundledScript {
  readonly name: string;
  readonly code: string;
  readonly moduleIds: readonly string[];
}

/** The packages that the sources load by name at their first use. */
const ON_DEMAND = [
  "@aws-sdk/client-ec2",
  "@aws-sdk/client-s3",
  "jsonc-parser",
  "multicast-dns",
  "pino-pretty",
  "smol-toml",
  "yaml",
];

const services = `require("${SERVICES}")`;
/** The places where the sources use files beside their code: the module, its text, and the replacement. */
const EDITS: readonly (readonly [file: string, from: string, to: string])[] = [
  ["node_modules/classic-level/binding.js", "require('node-gyp-build')(__dirname)", `${services}.level()`],
  ["cli/sim/thread-pool.ts", "new Worker(", `${services}.startThread(`],
  [
    "src/servers/http/routes/dashboard-routes.ts",
    "const here",
    `return ${services}.readAsset("dashboard/" + name);\nconst here`,
  ],
  [
    "cli/package-version.ts",
    'createRequire(import.meta.url)("crema-node/package.json")',
    "{ version: PACKAGED_VERSION }",
  ],
  ["cli/sim/source-version.ts", "const root =", 'return "crema-node " + packageVersion();\nconst root ='],
];

const INPUT: InputOptions = {
  platform: "node",
  // The ES modules of some packages can be bundled, and their other builds cannot.
  resolve: {
    mainFields: ["module", "main"],
    alias: { "string-width": resolve("packaging/executable/text-width.ts") },
  },
  treeshake: { moduleSideEffects: (id) => id.includes("/node_modules/") },
  external: [SERVICES],
  // The code that these checks report in yargs and smol-toml is never used.
  checks: { emptyImportMeta: false, mixedExports: false },
};
const OUTPUT: OutputOptions = {
  format: "cjs",
  strict: true,
  comments: false,
  dynamicImportInCjs: false,
  minify: { compress: false, mangle: false, codegen: { asciiOnly: true } },
};

/**
 * Returns the scripts of `crema-node`, its workers and `crema`. A node is one script without lazy parts: V8 rejects prepared bytecode once
 * the node has tuned its heap, and it folds constants only within a script.
 */
export async function bundlePrograms(): Promise<readonly BundledScript[]> {
  const programs = (input: Record<string, string>, ...plugins: Plugin[]) =>
    bundle({
      input,
      transform: PORTABLE_GLOBALS,
      plugins: [inlineLz4(), edits(), withoutTopLevelAwait(Object.values(input)), ...plugins],
    });
  return [
    ...(await programs({ "crema-node": "cli/crema-node.ts" }, staticImports())),
    ...(await programs({ "crema-worker": "cli/crema-worker.ts" }, staticImports())),
    ...(await programs({
      crema: "cli/crema.ts",
      "seed-worker": "cli/sim/seed-worker.ts",
      "scenario-worker": "cli/sim/scenario-worker.ts",
    })),
  ];
}

/** Returns a script for each package that is loaded by name. */
export async function bundlePackages(): Promise<readonly BundledScript[]> {
  const scripts: BundledScript[] = [];
  for (const name of ON_DEMAND) scripts.push(await bundleOne(name, name));
  return scripts;
}

export function bundleLauncher(): Promise<BundledScript> {
  return bundleOne(LAUNCHER, "packaging/executable/launcher.ts");
}

async function bundleOne(name: string, input: string): Promise<BundledScript> {
  const [script] = await bundle({ input }, { codeSplitting: false });
  if (script === undefined) throw new Error(`bundling ${input} gave no script`);
  return { ...script, name };
}

async function bundle(input: InputOptions, output: OutputOptions = {}): Promise<readonly BundledScript[]> {
  await using build = await rolldown({ ...INPUT, ...input });
  const files = (await build.generate({ ...OUTPUT, ...output })).output;
  return files
    .filter((file) => file.type === "chunk")
    .map(({ fileName, code, moduleIds }) => ({ name: fileName, code, moduleIds }));
}

function edits(): Plugin {
  return {
    name: "edits",
    transform(code, id) {
      const edit = EDITS.find(([file]) => id.endsWith(`/${file}`));
      return edit === undefined ? null : replaced(code, edit[1], edit[2]);
    },
  };
}

/** Runs the statements of each entry in an async function. As with a module, the exit code is 13 if that function never ends. */
function withoutTopLevelAwait(entries: readonly string[]): Plugin {
  const ids = new Set(entries.map((entry) => resolve(entry)));
  return {
    name: "without-top-level-await",
    transform(code, id) {
      if (!ids.has(id)) return null;
      const [, imports, statements] = /^(?:#!.*\n)?([\s\S]*\nimport .*\n)([\s\S]*)$/.exec(code) ?? [];
      return `${imports}
        const unsettled = () => { process.exitCode = 13; };
        process.once("beforeExit", unsettled);
        (async () => { ${statements} })().then(() => process.off("beforeExit", unsettled));`;
    },
  };
}

/** Turns each `import()` of the project's own sources into a static import. */
function staticImports(): Plugin {
  return {
    name: "static-imports",
    transform(code, id) {
      if (id.includes("/node_modules/")) return null;
      const imports: string[] = [];
      const edited = code.replace(/(?<!typeof )\bimport\(("[^"]+")\)/g, (_, path: string) => {
        const name = `imported${imports.length}`;
        imports.push(`import * as ${name} from ${path};`);
        return `Promise.resolve(${name})`;
      });
      return imports.length === 0 ? null : `${edited}\n${imports.join("\n")}`;
    },
  };
}
