/** `npm run bench -- SUBCOMMAND` compiles the benchmarks and runs one of them. This file is JavaScript because it starts the compiler. */
import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { SUBCOMMANDS, splitSubcommand } from "./subcommands.mjs";

const USAGE = [
  "npm run bench -- [SUBCOMMAND] [options]",
  ...[...SUBCOMMANDS].map(([name, { summary }]) => `  ${name.padEnd(20)}${summary}`),
].join("\n");

const { name, args } = splitSubcommand(process.argv.slice(2));
const subcommand = SUBCOMMANDS.get(name);
if (name === "help" || process.argv[2] === "--help") console.log(USAGE);
else if (subcommand === undefined) {
  console.error(`unknown benchmark "${name}"\n${USAGE}`);
  process.exitCode = 2;
} else {
  const source = `test/bench/${subcommand.file}`;
  if (subcommand.needsLibraries) runOrExit(".ci/install", ["libraries"]);
  // The benchmark runs in this process, so that it receives the signals on which it stops its servers.
  const program = resolve(source.endsWith(".ts") ? compile(source) : source);
  process.argv = [process.execPath, program, ...args];
  await import(pathToFileURL(program).href);
}

/** Compiles all benchmarks, and returns the path of the output for `source`. */
function compile(source) {
  runOrExit("tsc", ["-p", "test/bench/tsconfig.json"]);
  return `node_modules/.cache/crema-bench/${source.replace(/\.ts$/, ".js")}`;
}

function runOrExit(program, argv) {
  const { error, status } = spawnSync(program, argv, { stdio: "inherit" });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
