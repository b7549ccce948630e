/**
 * The TypeScript of the documents, compiled and run with the package as users install it. The blocks of one document are one program.
 */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { DOCUMENTS, snippetsIn } from "./markdown.ts";

const run = promisify(execFile);

const programs = DOCUMENTS.flatMap((file, index) => {
  const blocks = snippetsIn(file).filter(({ language }) => language === "ts");
  const text = blocks.map((block) => block.text).join("\n");
  return blocks.length === 0 ? [] : [{ file, name: `program-${index}`, text: withNode(text) }];
});

/** A document that shows only what to do with a node is given one. */
function withNode(text: string): string {
  if (text.includes('from "crema-node"')) return text;
  return `import { CremaNode } from "crema-node";\nconst node = await CremaNode.open({ port: 0 });\n${text}`;
}

/** The Redis port in the documents. Here it stands for that of `server`. */
const DOCUMENTED_URL = "redis://127.0.0.1:6380";
const DOCUMENTED_NODE = "127.0.0.1:7946";

let folder: string;
let server: NodeProcess;
beforeAll(async () => {
  server = new NodeProcess("server", {});
  await server.untilReady();
  // Inside the package and outside node_modules its name stands for itself.
  mkdirSync(join(ROOT, "dist"), { recursive: true });
  folder = mkdtempSync(join(ROOT, "dist/snippets-"));
});
afterAll(async () => {
  await server.kill();
  rmSync(folder, { recursive: true, force: true });
});

/** What the guides promise about types. It is only compiled. */
const TYPES = `
import { CremaClient } from "crema-node/client";
const crema = await CremaClient.connect({ nodes: ["x"], password: process.env.PASSWORD, requestTimeoutMs: undefined });
await crema.namespace<boolean>("flags", { ttlMs: undefined }).put(17, true, { ttlMs: undefined, signal: undefined });
await crema.getOrSet<number>("key", ({ stale }) => (stale ?? 0) + 1, { tags: undefined });
const inferred: boolean = await crema.getOrSet("key", ({ signal }) => signal.aborted);
declare const schema: import("crema-node/client").StandardSchema<Date, string>;
const dates = crema.namespace("dates", { schema });
const date: Date = await dates.getOrSet(1, ({ stale }) => stale?.toISOString() ?? "2000-01-01");
// @ts-expect-error A write takes the input type of the schema.
await dates.put(1, date);
const updated: Date = await dates.update(1, (text) => text?.trim() ?? "2000-01-01");
await dates.getOrSetMany([1], () => new Map<number, string>());
`;

it("the TypeScript of the documents compiles against the types of the package", async () => {
  const url = `redis://127.0.0.1:${server.respPort}`;
  for (const { name, text } of programs)
    writeFileSync(
      join(folder, `${name}.ts`),
      // test/packaging/client.test.ts uses the package `crema-client` itself.
      text
        .replaceAll('"crema-client"', '"crema-node/client"')
        .replaceAll(DOCUMENTED_URL, url)
        .replaceAll(DOCUMENTED_NODE, server.ready.cluster),
    );
  writeFileSync(join(folder, "types.ts"), TYPES);
  const compilerOptions = {
    strict: true,
    noUncheckedIndexedAccess: true,
    exactOptionalPropertyTypes: true,
    module: "nodenext",
    target: "es2026",
    types: ["node"],
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  const { stdout } = await run(process.execPath, [compiler, "-p", folder]).catch((error) => error);
  expect(stdout).toBe("");
});

// A program with the address of another machine is compiled only: nothing is sent there.
const alone = programs.filter(
  ({ text }) => !/\d+(\.\d+){3}|\.example/.test(text.replaceAll("127.0.0.1", "")),
);

it.each(alone)("the TypeScript of $file runs", async ({ name, text }) => {
  if (text.includes('from "vitest"')) {
    // Vitest would transform the package, because it is not under node_modules here.
    const test = `include: ["${name}.js"], server: { deps: { external: [/\\/lib\\//] } }, hookTimeout: 60000, testTimeout: 60000`;
    writeFileSync(join(folder, "vitest.config.js"), `export default { test: { ${test} } };`);
    await run(process.execPath, [join(ROOT, "node_modules/vitest/vitest.mjs"), "run"], { cwd: folder });
    return;
  }
  const script = `await import(${JSON.stringify(join(folder, `${name}.js`))}); process.exit();`;
  await run(process.execPath, ["--input-type=module", "--eval", script]);
});
