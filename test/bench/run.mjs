/** `npm run bench -- SUBCOMMAND` runs one of the benchmarks. */
import { execFileSync } from "node:child_process";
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
  if (subcommand.needsLibraries) execFileSync(".ci/install", ["libraries"], { stdio: "inherit" });
  // The benchmark runs in this process, so that it receives the signals on which it stops its servers.
  const program = resolve("test/bench", subcommand.file);
  process.argv = [process.execPath, program, ...args];
  await import(pathToFileURL(program).href);
}
