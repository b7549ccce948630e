/**
 * The packed file in an empty project: whatever a program is written in, it imports the package, stores a value and reads it back.
 */
import { execFileSync, spawnSync } from "node:child_process";
import {
  accessSync,
  constants,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { build } from "rolldown";
import { afterAll, beforeAll, expect, test } from "vitest";
import { relativeLinksIn } from "../docs/markdown.ts";
import { lacks } from "../support/requirements.ts";

const ROOT = new URL("../../", import.meta.url).pathname;
/** Below the project's own packages, which stand for what a registry would install. */
const PROJECT = join(ROOT, "node_modules/.cache/crema-consumer");
const INSTALLED = join(PROJECT, "node_modules/crema-node");
const JEST = join(ROOT, "test/ecosystem/hosts/node_modules/jest/bin/jest.js");
const OUTSIDE = mkdtempSync(join(tmpdir(), "crema-bundled-"));

const MAIN_JOB = `
async function main() {
  const node = await CremaNode.open({ port: 0 });
  await node.put("user:1", "Ada");
  console.log(await node.get("user:1"));
  await node.close();
}
main();
`;

beforeAll(() => {
  rmSync(PROJECT, { recursive: true, force: true });
  mkdirSync(INSTALLED, { recursive: true });
  const packed = execFileSync("npm", ["pack", "--ignore-scripts", "--json", "--pack-destination", PROJECT], {
    cwd: ROOT,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "ignore"],
  });
  const [{ filename }] = JSON.parse(packed) as [{ filename: string }];
  execFileSync("tar", ["-xzf", join(PROJECT, filename), "-C", INSTALLED, "--strip-components=1"]);
  writeFileSync(join(PROJECT, "package.json"), '{ "private": true }');
});

afterAll(() => {
  for (const folder of [PROJECT, OUTSIDE]) rmSync(folder, { recursive: true, force: true });
});

function write(name: string, text: string): string {
  writeFileSync(join(PROJECT, name), text);
  return join(PROJECT, name);
}

/** The files of the package whose names end in `extension`, relative to its root. */
function packedFiles(extension: string): readonly string[] {
  return readdirSync(INSTALLED, { recursive: true, encoding: "utf8" }).filter((file) =>
    file.endsWith(extension),
  );
}

function readPacked(file: string): string {
  return readFileSync(join(INSTALLED, file), "utf8");
}

/** The packages that the bundler has included: it writes each name above its licence. */
function bundledPackages(): readonly string[] {
  return packedFiles("LICENSES.txt").flatMap(
    (file) => readPacked(file).match(/^(@[a-z]+\/)?[a-z][a-z\d.-]+$(?=\n\n)/gm) ?? [],
  );
}

function run(argv: readonly string[], cwd = PROJECT): { code: number | null; output: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, argv, { cwd, encoding: "utf8" });
  return { code: status, output: `${stdout}${stderr}` };
}

test("a module imports it", () => {
  const program = write("main.mjs", `import { CremaNode } from "crema-node";${MAIN_JOB}`);
  expect(run([program])).toEqual({ code: 0, output: "Ada\n" });
});

test("a program in CommonJS requires it", () => {
  const program = write("main.cjs", `const { CremaNode } = require("crema-node");${MAIN_JOB}`);
  expect(run([program])).toEqual({ code: 0, output: "Ada\n" });
});

test.each(["import", "require"])("require and import get the same exports, if %s comes first", (first) => {
  const { exports } = JSON.parse(readPacked("package.json"));
  const names = Object.keys(exports).filter((path) => path !== "./package.json");
  write(
    "required.cjs",
    `module.exports = ${JSON.stringify(names)}.map((path) => require("crema-node" + path.slice(1)));`,
  );
  const imports = names.map((path, at) => `import * as entry${at} from "crema-node${path.slice(1)}";`);
  const lines = [imports.join("\n"), 'import required from "./required.cjs";'];
  const program = write(
    "both.mjs",
    `${(first === "import" ? lines : lines.toReversed()).join("\n")}
     const imported = [${names.map((_, at) => `entry${at}`)}];
     const differing = imported.flatMap((entry, at) => Object.keys(entry).filter((name) => entry[name] !== required[at][name]));
     console.log(differing, new Set([...imported, ...required].flatMap(({ CremaError }) => CremaError ?? [])).size);`,
  );
  expect(run([program])).toEqual({ code: 0, output: "[] 1\n" });
});

test.each(["mjs", "cjs"])("the example with a worker pool runs as .%s", async (extension) => {
  const file = join(PROJECT, `worker-pool.${extension}`);
  await build({
    input: join(PROJECT, "node_modules/crema-node/examples/worker-pool.ts"),
    platform: "node",
    external: ["crema-node/local"],
    tsconfig: false,
    output: { file, format: extension === "mjs" ? "esm" : "cjs" },
  });
  const output = "served: 400\nrendered: 100\nread by the main thread: <h1>/page/7</h1>\n";
  expect(run([file])).toEqual({ code: 0, output });
});

test("the embedded store in CommonJS loads only its own files, shares the error class, and keeps no process alive", () => {
  const program = write(
    "local.cjs",
    `const { LocalStore, CremaError } = require("crema-node/local");
     LocalStore.open({ directory: ${JSON.stringify(join(OUTSIDE, "local"))}, fsync: "interval:60000" }).then((store) => {
       store.typed().set("user:1", { name: "Ada" });
       const loaded = Object.keys(require.cache).map((file) => require("node:path").basename(file));
       console.log(loaded.sort().join(), CremaError === require("crema-node").CremaError);
     });`,
  );
  expect(run(["--no-require-module", program])).toEqual({
    code: 0,
    output: "errors.js,local.cjs,local.js true\n",
  });
});

test("its commands run", () => {
  const bin = join(PROJECT, "node_modules/crema-node/lib");
  expect(run([join(bin, "crema-node.js"), "--version"]).output).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect(run([join(bin, "crema.js"), "sim", "run", "--seeds", "1", "--minutes", "0.01"])).toMatchObject({
    code: 0,
  });
});

test("npx may execute its commands in the repository, whose build replaces them", () => {
  for (const program of ["crema-node", "crema"])
    expect(() => accessSync(join(ROOT, "lib", `${program}.js`), constants.X_OK)).not.toThrow();
});

test.each(["node16", "nodenext"])(
  "strict TypeScript with %s finds one copy of its types, in modules and in CommonJS",
  (module) => {
    expect(packedFiles("/errors.d.ts")).toEqual(["lib/types/src/foundation/base/errors.d.ts"]);
    const files = ["mts", "cts"].map((kind) =>
      write(
        `typed.${kind}`,
        `import { CremaNode, type PutOptions } from "crema-node";
       import { LocalStore } from "crema-node/local";
       export const cached: string | null = new LocalStore({ maxBytes: 1 << 20 }).hash("key").get("field");
       export async function first(options: PutOptions): Promise<string | null> {
         const node = await CremaNode.open({ port: 0, seeds: ["a:7946"] });
         const stored: { version: number } | null = await node.put("key", "value", options);
         return stored === null ? null : node.get("key");
       }`,
      ),
    );
    files.push(
      write("node.cts", `import { CremaNode } from "crema-node"; export const opened = CremaNode.open({});`),
      write(
        "mixed.mts",
        `import type { CremaNode } from "crema-node";
       // @ts-expect-error: the package has no default export.
       import nothing from "crema-node";
       import { opened } from "./node.cjs";
       export const node: CremaNode = await opened;`,
      ),
    );
    const compilerOptions = {
      strict: true,
      noEmit: true,
      module,
      target: "es2022",
      types: ["node"],
    };
    const config = write("tsconfig.json", JSON.stringify({ compilerOptions, files }));
    expect(run([join(ROOT, "node_modules/typescript/bin/tsc"), "-p", config])).toEqual({
      code: 0,
      output: "",
    });
  },
);

test("a bundled program needs no other file in memory mode", async () => {
  const program = write("bundled.mjs", `import { CremaNode } from "crema-node";${MAIN_JOB}`);
  await build({
    input: program,
    platform: "node",
    logLevel: "silent",
    output: { dir: join(PROJECT, "bundle"), format: "esm" },
  });
  cpSync(join(PROJECT, "bundle"), OUTSIDE, { recursive: true });
  expect(run([join(OUTSIDE, "bundled.js")], OUTSIDE)).toMatchObject({ code: 0, output: "Ada\n" });
});

test("a bundle in CommonJS, without `import.meta`, knows its release and needs no other file", async () => {
  const program = write(
    "bundled-cjs.mjs",
    `import { CremaNode } from "crema-node";
     CremaNode.open({ port: 0, httpPort: 0, shards: 1 }).then(async (node) => {
       await node.put("key", "compressible ".repeat(1000));
       const ask = (path) => fetch("http://127.0.0.1:" + node.httpAddress.port + path);
       const backup = await ask("/backup/cut");
       const { members } = await node.status();
       console.log(members[0].release, (await backup.arrayBuffer()).byteLength < 1000, (await ask("/dashboard/dashboard.js")).status);
       await node.close();
     });`,
  );
  const file = join(OUTSIDE, "nested/bundle.cjs");
  await build({
    input: program,
    platform: "node",
    logLevel: "silent",
    transform: { define: { "import.meta.url": "undefined" } },
    output: { file, format: "cjs", codeSplitting: false },
  });
  writeFileSync(join(OUTSIDE, "package.json"), '{ "version": "9.9.9", "type": "module" }');
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  expect(run([file], OUTSIDE)).toEqual({ code: 0, output: `${version} true 404\n` });
});

/** A node with a disk and a secret, and a client with a near cache. */
const CLIENT_JOB = `
  const { CremaNode } = require("crema-node");
  const { CremaClient } = require("crema-node/client");
  async function job() {
    const secret = "ab".repeat(32);
    const dataDir = require("node:fs").mkdtempSync(${JSON.stringify(join(OUTSIDE, "data-"))});
    const node = await CremaNode.open({ port: 0, shards: 1, secret, dataDir, fsync: "always" });
    const client = await CremaClient.connect({ nodes: ["127.0.0.1:" + node.clusterAddress.port], secret });
    const users = client.namespace("users", { near: {} });
    await users.put("1", "Ada");
    console.log(await users.get("1"));
    await client.close();
    await node.close();
  }
`;

test.skipIf(lacks("Jest", existsSync(JEST)))("Jest loads it with its default settings", () => {
  // Jest ignores tests below a folder `node_modules`.
  const root = join(OUTSIDE, "jest");
  cpSync(INSTALLED, join(root, "node_modules/crema-node"), { recursive: true });
  for (const name of Object.keys(JSON.parse(readPacked("package.json")).dependencies))
    symlinkSync(join(ROOT, "node_modules", name), join(root, "node_modules", name));
  writeFileSync(join(root, "package.json"), '{ "private": true }');
  writeFileSync(
    join(root, "job.test.js"),
    `${CLIENT_JOB}
     test("a node and a client", async () => {
       const log = jest.spyOn(console, "log").mockImplementation(() => {});
       await job();
       expect(log.mock.calls).toEqual([["Ada"]]);
       expect(require("crema-node/local").CremaError).toBe(require("crema-node").CremaError);
     }, 120000);`,
  );
  expect(run([JEST, "--no-cache"], root)).toEqual({
    code: 0,
    output: expect.stringMatching(/Tests: +1 passed/),
  });
});

test("it works while all timers are fake, in the globals and in node:timers", () => {
  const program = write(
    "faked.cjs",
    `${CLIENT_JOB}
     for (const name of ["setTimeout", "setInterval", "setImmediate", "clearTimeout", "queueMicrotask"])
       globalThis[name] = require("node:timers")[name] = () => {};
     globalThis.performance = { now: () => 0 };
     job();`,
  );
  expect(run([program])).toEqual({ code: 0, output: "Ada\n" });
});

test.each(["always", "never"])(
  "a data directory with fsync %s works where, as on Windows, only files open for writing can be synced",
  (fsync) => {
    const program = write(
      "windows.cjs",
      `require("./node_modules/crema-node/lib/level/index.js");
     const files = require("node:fs/promises");
     const { open } = files;
     const refuse = async () => { throw Object.assign(new Error("EPERM"), { code: "EPERM", syscall: "fsync" }); };
     files.open = async (path, flags, ...rest) =>
       Object.assign(await open(path, flags, ...rest), flags === "r" ? { sync: refuse, datasync: refuse } : {});
     require("node:module").syncBuiltinESMExports();
     Object.defineProperty(process, "platform", { value: "win32" });
     (async () => {
       const options = { port: 0, shards: 1, dataDir: ${JSON.stringify(join(OUTSIDE, `windows-${fsync}`))}, fsync: "${fsync}" };
       for (const value of ["Ada", "Grace"]) {
         const node = await require("crema-node").CremaNode.open(options);
         console.log(await node.consistentGet("key"));
         await node.put("key", value);
         await node.close();
       }
     })();`,
    );
    expect(run([program])).toEqual({ code: 0, output: "null\nAda\n" });
  },
);

test("workers of node:cluster form one cluster, each with ports of its own", () => {
  const program = write(
    "workers.cjs",
    `const cluster = require("node:cluster");
     const { once } = require("node:events");
     async function primary() {
       const first = cluster.fork();
       const [one] = await once(first, "message");
       const second = cluster.fork({ SEED: "127.0.0.1:" + one.ports[0] });
       const [other] = await once(second, "message");
       console.log(other.count, new Set([...one.ports, ...other.ports]).size);
       for (const worker of [first, second]) worker.process.kill();
     }
     async function worker() {
       const seeds = process.env.SEED ? [process.env.SEED] : [];
       const node = await require("crema-node").CremaNode.open({ port: 0, respPort: 0, httpPort: 0, shards: 1, seeds });
       await node.waitUntilReady();
       const count = Number(await node.consistentGet("count")) + 1;
       await node.put("count", String(count));
       process.send({ count: String(count), ports: [node.clusterAddress, node.respAddress, node.httpAddress].map(({ port }) => port) });
     }
     if (cluster.isPrimary) primary();
     else worker().catch((error) => { console.log(error); process.exit(1); });`,
  );
  expect(run([program])).toEqual({ code: 0, output: "2 6\n" });
});

test("a runtime that ignores pre-shared keys is named as the cause", () => {
  const program = write(
    "no-psk.cjs",
    `const tls = require("node:tls");
     const { connect } = tls;
     tls.connect = ({ pskCallback, ...options }) => connect(options);
     require("node:module").syncBuiltinESMExports();
     ${CLIENT_JOB} job().catch((error) => console.log(error.code, error.message));`,
  );
  expect(run([program]).output).toMatch(
    /^CREMA_SECRET_INVALID .* does not support TLS 1.3 with pre-shared keys/,
  );
});

test("it carries the licences of everything that is compiled into it", () => {
  const licences = (folder: string) =>
    readFileSync(join(PROJECT, "node_modules/crema-node", folder, "LICENSES.txt"), "utf8");
  expect(licences("lib/level")).toMatch(/^LevelDB\n\n.*The LevelDB Authors/m);
  expect(licences("lib/level")).toMatch(/^Snappy\n\n.*Google/m);
  expect(licences("lib")).toMatch(/^lz4-wasm-nodejs$/m);
});

test("a bundled package is neither a dependency nor loaded from outside", () => {
  const { dependencies, peerDependencies } = JSON.parse(readPacked("package.json"));
  const bundled = bundledPackages();
  expect(bundled.filter((name) => name in dependencies || name in peerDependencies)).toEqual([]);
  // The consumer project lies below the development dependencies, so a stray import would succeed in the other tests.
  const load = new RegExp(`(?:from |import ?\\(?|require\\(|\\)\\()"(?:${bundled.join("|")})["/]`);
  const code = [...packedFiles(".js"), ...packedFiles(".d.ts")];
  expect(code.filter((file) => load.test(readPacked(file)))).toEqual([]);
});

test("the architecture page lists exactly the bundled packages", () => {
  const [, section = ""] = readPacked("docs/architecture.md").split(/^## Bundled dependencies$/m);
  const firstCells = section.split(/^## /m)[0]?.match(/^\| `[^|]+/gm) ?? [];
  const listed = firstCells.flatMap((cell) => cell.match(/[\w.@/-]+/g) ?? []);
  expect(listed.sort()).toEqual([...bundledPackages()].sort());
});

test("every relative link in its pages leads to a file of the package", () => {
  const pages = packedFiles(".md");
  expect(pages).toContain("docs/README.md");
  const broken = pages.flatMap((page) =>
    relativeLinksIn(readPacked(page))
      .map(({ path }) => join(dirname(page), path))
      .filter((target) => target.startsWith("..") || !existsSync(join(INSTALLED, target)))
      .map((target) => `${page}: ${target}`),
  );
  expect(broken).toEqual([]);
});

test("no example or page installs the package by its name, which is not ours on the registry", () => {
  const pages = ["README.md", "docs", "examples"];
  const found = spawnSync("grep", ["-rE", "npm (i|install) ([^#`]* )?crema(-node)?( |$|@)", ...pages], {
    cwd: ROOT,
    encoding: "utf8",
  });
  expect([found.status, found.stdout]).toEqual([1, ""]);
});
