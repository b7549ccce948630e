/** The file of `npm run pack:client` in a project that has no other part of Crema. */
import { execFileSync, spawnSync } from "node:child_process";
import {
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
import { ROOT, readSource } from "../architecture/imports.ts";
import { snippetsIn } from "../docs/markdown.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { lacks } from "../support/requirements.ts";

const PROJECT = mkdtempSync(join(tmpdir(), "crema-client-"));
const INSTALLED = join(PROJECT, "node_modules/crema-client");
const JEST = join(ROOT, "test/ecosystem/hosts/node_modules/jest/bin/jest.js");
const PRINTED = "nearest replica: Alice\nlinearizable read: Alice\n";
let node: NodeProcess;

/** The README's example: its import, and the statements after it. */
let example: { head: string; body: string };

beforeAll(async () => {
  execFileSync(process.execPath, ["packaging/pack-client.ts", PROJECT], { cwd: ROOT });
  mkdirSync(INSTALLED, { recursive: true });
  const { version } = JSON.parse(readSource("package.json"));
  execFileSync("tar", [
    "-xzf",
    join(PROJECT, `crema-client-${version}.tgz`),
    "-C",
    INSTALLED,
    "--strip-components=1",
  ]);
  link("@types/node");
  write("package.json", '{ "private": true }');
  node = new NodeProcess("node", {});
  await node.untilReady();
  const { text } = snippetsIn("README.md").find((each) => each.text.includes('"crema-client"'));
  const [head, ...body] = text.replace("127.0.0.1:7946", node.ready.cluster).split("\n");
  example = { head, body: body.join("\n") };
});
afterAll(async () => {
  await node?.kill();
  rmSync(PROJECT, { recursive: true, force: true });
});

function link(name: string): void {
  mkdirSync(dirname(join(PROJECT, "node_modules", name)), { recursive: true });
  symlinkSync(join(ROOT, "node_modules", name), join(PROJECT, "node_modules", name));
}

function write(name: string, text: string): string {
  writeFileSync(join(PROJECT, name), text);
  return name;
}

function run(...argv: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, argv, { cwd: PROJECT, encoding: "utf8" });
  return { code: status, output: `${stdout}${stderr}` };
}

function compile(files: readonly string[], options = {}) {
  const compilerOptions = { strict: true, module: "nodenext", target: "es2022", types: ["node"], ...options };
  const config = write("tsconfig.json", JSON.stringify({ compilerOptions, files }));
  return run(join(ROOT, "node_modules/typescript/bin/tsc"), "-p", config);
}

test("it takes at most 4 MB with its dependencies, and has no native code and no node", () => {
  const manifest = JSON.parse(readFileSync(join(INSTALLED, "package.json"), "utf8"));
  const { packages } = JSON.parse(readSource("package-lock.json"));
  const needed = new Set(Object.keys(manifest.dependencies));
  for (const name of needed)
    for (const other of Object.keys(packages[`node_modules/${name}`].dependencies ?? {})) needed.add(other);
  const folders = [INSTALLED, ...[...needed].map((name) => join(ROOT, "node_modules", name))];
  const [, kibibytes] = /(\d+)\ttotal/.exec(execFileSync("du", ["-skc", ...folders], { encoding: "utf8" }));
  expect(Number(kibibytes) * 1_024).toBeLessThanOrEqual(4_000_000);
  const files = readdirSync(INSTALLED, { recursive: true, encoding: "utf8" });
  expect(files.filter((file) => file.endsWith(".node"))).toEqual([]);
  const scripts = files.filter((file) => file.endsWith(".js"));
  const ofNodes = /class (ClusterNode|RunningNode|RespServer|DataDirectory|CacheMachine)\b/;
  expect(scripts.filter((file) => ofNodes.test(readFileSync(join(INSTALLED, file), "utf8")))).toEqual([]);
});

test("strict TypeScript compiles the README's example, which runs with import and with require", () => {
  const files = [
    write("example.mts", `${example.head}\n${example.body}`),
    write("example.cts", `${example.head}\nasync function main() {${example.body}\n}\nvoid main();`),
    write(
      "wrong.mts",
      `${example.head}
       declare const crema: CremaClient;
       // @ts-expect-error A namespace keeps the type of its values.
       await crema.namespace<number>("counts").put("a", "text");`,
    ),
  ];
  expect(compile(files)).toEqual({ code: 0, output: "" });
  for (const program of ["example.mjs", "example.cjs"])
    expect(run(program)).toEqual({ code: 0, output: PRINTED });
});

test.skipIf(lacks("Jest", existsSync(JEST)))("the example runs under Jest", () => {
  write(
    "example.test.js",
    `const { CremaClient } = require("crema-client");
     test("the example", async () => {
       const log = jest.spyOn(console, "log").mockImplementation(() => {});
       ${example.body}
       expect(log.mock.calls.map((call) => call[1])).toEqual(["Alice", "Alice"]);
     }, 120000);`,
  );
  expect(run(JEST, "--no-cache")).toEqual({ code: 0, output: expect.stringMatching(/Tests: +1 passed/) });
});

test("a bundled program uses collections, near caches, locks and transactions", async () => {
  const input = write(
    "typed.mjs",
    `${example.head}
     await using crema = await CremaClient.connect({ nodes: ["${node.ready.cluster}"] });
     await crema.hash("hash").set("field", "a".repeat(5000));
     const users = crema.namespace("users", { near: {} });
     await users.put("1", { name: "Ada" });
     await (await crema.lock("lock")).release();
     await crema.transaction(["a", "b", "c", "d"].map((key) => ({ type: "put", key, value: key })));
     console.log((await crema.hash("hash").get("field")).length, await users.get("1"), await crema.consistentGet("d"));`,
  );
  const file = join(PROJECT, "bundle.mjs");
  await build({ input: join(PROJECT, input), platform: "node", output: { file, codeSplitting: false } });
  expect(run(file)).toEqual({ code: 0, output: "5000 { name: 'Ada' } d\n" });
});

test("each entry point has the exports of the full package, and types that compile", async () => {
  const { exports, peerDependencies } = JSON.parse(readFileSync(join(INSTALLED, "package.json"), "utf8"));
  for (const name of Object.keys(peerDependencies))
    if (existsSync(join(ROOT, "node_modules", name))) link(name);
  const names = Object.keys(exports).flatMap((path) => /^\.\/([\w-]+)$/.exec(path)?.[1] ?? []);
  expect(names).toEqual(expect.arrayContaining(["keyv", "unstorage", "opentelemetry"]));
  const listing = (from) =>
    `for (const name of ${JSON.stringify(names)}) console.log(Object.keys(await import(${from})));`;
  const small = run(write("small.mjs", listing('"crema-client/" + name')));
  expect(small).toEqual({
    code: 0,
    output: run(write("full.mjs", listing(`"${ROOT}lib/" + name + ".js"`))).output,
  });
  const all = write(
    "all.mts",
    names.map((name, at) => `export * as entry${at} from "crema-client/${name}";`).join("\n"),
  );
  const errors = compile([all], { noEmit: true }).output.split("\n");
  // The types of the peers themselves may need further packages, and express-session has none of its own.
  expect(errors.filter((line) => /^(all\.mts|node_modules\/crema-client)(?!.*TS7016)/.test(line))).toEqual(
    [],
  );
});
