/**
 * Every block of code in the documents is what it says: commands that their programs understand, a file that can be read, what a program
 * prints. `commands.test.ts` runs the commands, `programs.test.ts` the TypeScript.
 */
// @tier main-compute
import { describe, expect, it } from "vitest";
import { type ConfigField, readFields } from "../../cli/daemon/config-text.ts";
import { readTomlFields } from "../../cli/daemon/config-toml.ts";
import { environmentName, FILE_FLAGS, FLAG_NAMES, readFlag } from "../../cli/daemon/flags.ts";
import { COMMANDS } from "../../cli/operator/command-line.ts";
import { parseAclFile } from "../../src/execution/access/acl-file.ts";
import { Rights } from "../../src/execution/access/rights.ts";
import { CREMA_ERROR_CODES } from "../../src/foundation/base/errors.ts";
import { rightsOf } from "../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../src/servers/redis/command-specs.ts";
import { readSource, sourceFiles } from "../architecture/imports.ts";
import { readYaml } from "../examples/read-yaml.ts";
import { DOCUMENTS, inlineCodeIn, snippetsIn, TUTORIAL } from "./markdown.ts";
import { PRINTED_LINES } from "./printed-lines.ts";
import { ROUTES } from "./routes.ts";
import { readShell } from "./shell.ts";
import { checkCommand } from "./understood.ts";

const snippets = DOCUMENTS.flatMap((file) => snippetsIn(file));

/** How a block is checked, by its language. */
const CHECKS: Readonly<Record<string, (text: string) => void | Promise<void>>> = {
  sh: async (text) => {
    for (const { commands } of readShell(text)) for (const command of commands) await checkCommand(command);
  },
  ts: () => undefined,
  // Only the tutorial's JavaScript is executed. Other documents use `ts`.
  js: (text) => expect(snippetsIn(TUTORIAL).map((snippet) => snippet.text)).toContain(text),
  json: (text) => checkSettings(readFields(text)),
  yaml: (text) => void readYaml(text),
  toml: (text) => checkSettings(readTomlFields(text)),
  ini: (text) => {
    for (const line of text.split("\n")) expect(line).toMatch(/^(\[\w+\]|[\w-]+=.*|[#;].*|)$/);
  },
  acl: (text) => expect(parseAclFile(text, new Rights(rightsOf(COMMAND_SPECS))).errors).toEqual([]),
  text: (text) => {
    const isDrawing = /[─│]/.test(text);
    // The architecture tests compare the list of modules with the source.
    const listsModules = /^\w+\/ {2}/.test(text);
    if (!isDrawing && !listsModules) expect(PRINTED_LINES).toContain(text.trim());
  },
};

describe("a block of code", () => {
  it.each(snippets)("in $place is understood", async ({ language, text }) => {
    expect(Object.keys(CHECKS)).toContain(language);
    await CHECKS[language]?.(text);
  });
});

describe("the code in the sentences", () => {
  it.each(DOCUMENTS)("of %s names commands and routes that are there", async (file) => {
    for (const code of new Set(inlineCodeIn(file))) {
      const [, method, path = ""] = /^(GET|PUT|POST|DELETE) (\/\S*)$/.exec(code) ?? [];
      if (method !== undefined) expect(ROUTES.find(path)?.routes.has(method), code).toBe(true);
      if (!/^(?:[A-Z_]+=\S* )?(?:npm|npx|crema|crema-node|node) /.test(code) || code in NO_COMMANDS) continue;
      if (COMMANDS.some(({ name }) => code === `crema ${name}`)) continue;
      const line = code.replaceAll(/<[^>]+>/g, "x").replaceAll("host:port", "x:1");
      for (const command of readShell(line).flatMap(({ commands }) => commands))
        await expect(checkCommand(command), code).resolves.toBeUndefined();
    }
  });

  it("names only environment variables and error codes that are there", () => {
    const read = [...sourceFiles("test"), "vitest.config.ts"].flatMap((file) =>
      [...readSource(file).matchAll(/process\.env\.(CREMA_\w+)/g)].map(([, name = ""]) => name),
    );
    const ofCommands = [
      "CREMA_HTTP",
      "CREMA_USER",
      "CREMA_SERVER_CA",
      "CREMA_SERVER_NAME",
      "CREMA_BACKUP_KEY_FILE",
      "CREMA_SOURCE_PASSWORD",
      "CREMA_SOURCE_PASSWORD_FILE",
    ];
    // The API reference also names the list of the codes.
    const codes = [...CREMA_ERROR_CODES, "CREMA_ERROR_CODES"];
    const known = new Set([...ofCommands, ...codes, ...FLAG_NAMES.map(environmentName), ...read]);
    for (const file of DOCUMENTS) {
      const named = readSource(file).match(/\bCREMA_[A-Z_]+\b/g) ?? [];
      expect([file, named.filter((name) => !known.has(name))]).toEqual([file, []]);
    }
  });

  it("is taken for a command wherever it is one", () => {
    const all = new Set(DOCUMENTS.flatMap(inlineCodeIn));
    expect(Object.keys(NO_COMMANDS).filter((code) => !all.has(code))).toEqual([]);
  });
});

/** What begins like a command and is none. */
const NO_COMMANDS: Readonly<Record<string, string>> = {
  "crema-node ready": "what a node prints",
};

/** Settings for `--config`, or any other document. */
function checkSettings(fields: readonly ConfigField[]): void {
  const settings = new Map(FILE_FLAGS.map((name) => [name as string, name]));
  if (!fields.some(({ name }) => settings.has(name))) return;
  for (const { name, value } of fields) {
    const flag = settings.get(name);
    if (flag === undefined) throw new Error(`there is no setting "${name}"`);
    readFlag(flag, [value].flat().map(String), name);
  }
}

describe("the check for commands", () => {
  it.each([
    "npm run nothing",
    "npm start --nodes 5",
    "npx crema stats",
    "npx crema status --jsn",
    "npx crema sim run --seeds none",
    "npx crema-node --sed a:1",
    "CREMA_PORT=none npx crema-node",
    "npm run bench -- scael",
    "npm run bench -- scale --olny nodes",
    "npx vitest run test/nothing.test.ts",
    "npx vitest run test/consensus/raft/log.test.ts -t 'no such title'",
    "npm run sim:mutants -- --mutant nothing",
    "npm run fuzz -- --target nothing",
    "node --nothing dist/cli/crema.js",
    "curl http://127.0.0.1:7980/nothing",
    "curl --nothing http://127.0.0.1:7980/status",
    "rm -rf /",
  ])("does not understand %s", async (line) => {
    const [command] = readShell(line).flatMap(({ commands }) => commands);
    if (command === undefined) throw new Error("nothing was read");
    await expect(checkCommand(command)).rejects.toThrow();
  });
});
