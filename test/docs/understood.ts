/**
 * Whether a documented command is understood by the program that it names: read by the product's own command lines, or looked up in what
 * the repository holds. Nothing is started but Node.js, to ask whether it knows its flags.
 */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readEnvironment } from "../../cli/daemon/environment.ts";
import { resolveDaemonSettings } from "../../cli/daemon/settings.ts";
import { readCommandLine } from "../../cli/operator/command-line.ts";
import { httpAddresses } from "../../cli/operator/http-addresses.ts";
import { readRunFlags } from "../../cli/sim/run-flags.ts";
import { readScenarioFlags } from "../../cli/sim/scenario-flags.ts";
import { SCENARIOS } from "../../src/sim/scenarios/all-scenarios.ts";
import { ROOT, readSource } from "../architecture/imports.ts";
import { readArguments as readBenchArguments } from "../bench/arguments.ts";
import { ROWS } from "../bench/rows.ts";
import { SUBCOMMANDS, splitSubcommand } from "../bench/subcommands.mjs";
import { targetNames } from "../fuzz/target.ts";
import { STEPS } from "../long/steps.ts";
import { ALL_MUTANTS } from "../sim/mutants/all-mutants.ts";
import { readCurl } from "./curl.ts";
import { TUTORIAL_PROGRAMS } from "./markdown.ts";
import { ROUTES } from "./routes.ts";
import type { ShellCommand } from "./shell.ts";

const PACKAGE: {
  readonly scripts: Readonly<Record<string, string>>;
  readonly bin: Readonly<Record<string, string>>;
} = JSON.parse(readSource("package.json"));

type Check = (argv: readonly string[], command: ShellCommand) => void | Promise<void>;

/** What each program of the documents is asked. */
const PROGRAMS: Readonly<Record<string, Check>> = {
  npx: (argv, command) => {
    const [program = "", ...rest] = argv;
    expectThat(program in PACKAGE.bin || program === "vitest", `npx finds no ${program}`);
    return PROGRAMS[program]?.(rest, command);
  },
  crema: checkCrema,
  "crema-node": (argv, { environment }) => {
    resolveDaemonSettings({ argv, environment, onTerminal: false });
  },
  npm: checkNpm,
  vitest: (argv) => {
    for (const path of argv.filter((word) => word.includes("/")))
      expectThat(existsSync(join(ROOT, path)), `there is no ${path}`);
    const [verb, file = ""] = argv;
    // Vitest succeeds when a title filter matches nothing.
    for (const title of verb === "run" ? valuesOf("-t", argv) : [])
      expectThat(readSource(file).includes(title), `${file} has no test "${title}"`);
  },
  node: (argv) => {
    const at = argv.findIndex((word) => !word.startsWith("--"));
    const [script = ""] = argv.slice(at);
    if (at >= 0 && !TUTORIAL_PROGRAMS.includes(script))
      expectThat(
        existsSync(join(ROOT, script.replace(/^dist\/(.*)\.js$/, "$1.ts"))),
        `there is no ${script}`,
      );
    // It ends with an error at a flag that it does not know.
    execFileSync(process.execPath, [...argv.slice(0, at < 0 ? argv.length : at), "--version"], {
      stdio: "pipe",
    });
  },
  curl: (argv) => {
    const { method, url } = readCurl(argv);
    expectThat(ROUTES.find(url.pathname)?.routes.has(method) === true, `no ${method} ${url.pathname}`);
  },
  "redis-cli": (argv) =>
    expectThat(argv[0] === "-p" && /^\d+$/.test(argv[1] ?? ""), "the port must come first: -p 6380"),
  aws: (argv) =>
    expectThat(argv[0] === "s3" && argv[1] === "cp" && argv.includes("-"), "only 's3 cp' with a pipe"),
};

/** Programs of others, which this project does not promise anything about. */
const OTHERS: readonly string[] = [
  "redis-server",
  "helm",
  "kubectl",
  "perf",
  "tar",
  "sha256sum",
  "grep",
  "awk",
  "sort",
  "uniq",
];

/** Throws an error that says why `command` is not understood. */
export async function checkCommand(command: ShellCommand): Promise<void> {
  const [program = "", ...argv] = command.words;
  if (OTHERS.includes(program)) return;
  const check = PROGRAMS[program];
  if (check === undefined)
    throw new Error(`test/docs/understood.ts does not know '${program}': say there how to check it`);
  readEnvironment(command.environment);
  // Every program of ours explains itself, and ends with that.
  if (argv.at(-1) === "--help") return;
  await check(argv, command);
}

async function checkCrema(argv: readonly string[]): Promise<void> {
  const { command, given } = await readCommandLine(argv);
  httpAddresses(given.flags.http, undefined);
  if (command.name === "sim run") readRunFlags(given.flags, 1);
  if (command.name === "sim scenario") {
    const names = SCENARIOS.map(({ name }) => name);
    readScenarioFlags(names, given.positional.name, given.flags, 1);
  }
}

function checkNpm([verb = "", ...argv]: readonly string[]): void {
  if (["audit", "ci", "install", "pack", "uninstall"].includes(verb)) return;
  const [name = "", dashes, ...options] = verb === "run" ? argv : [verb, ...argv];
  const script = PACKAGE.scripts[name];
  if (script === undefined) throw new Error(`there is no script ${name}`);
  expectThat(dashes === undefined || dashes === "--", `npm takes ${dashes} for itself: put -- before it`);
  if (name === "example")
    expectThat(existsSync(join(ROOT, "examples", `${options[0]}.ts`)), "no such example");
  if (name === "sim:mutants")
    for (const mutant of valuesOf("--mutant", options))
      expectThat(
        ALL_MUTANTS.some((known) => known.name === mutant),
        `there is no mutant ${mutant}`,
      );
  if (name === "fuzz")
    for (const target of valuesOf("--target", options).filter((word) => word !== "NAME"))
      expectThat(targetNames(`${ROOT}test/fuzz/targets`).includes(target), `there is no target ${target}`);
  if (name === "check:long")
    for (const step of options.filter((word) => /^[a-z]/.test(word)))
      expectThat(step in STEPS, `there is no step ${step}`);
  if (name === "bench") checkBench(options);
}

function checkBench(argv: readonly string[]): void {
  const { name, args: options } = splitSubcommand(argv);
  if (name === "help") return;
  expectThat(SUBCOMMANDS.has(name), `there is no benchmark ${name}`);
  if (name === "compare") {
    const { only } = readBenchArguments(options);
    expectThat(
      ROWS.some((row) => only.test(row.name)),
      `no row matches ${only}`,
    );
  } else {
    const program = readSource(`test/bench/${SUBCOMMANDS.get(name).file}`);
    for (const [, option] of options.join(" ").matchAll(/--([a-z][a-z-]*)/g))
      expectThat(new RegExp(`${option}"?: \\{ type: `).test(program), `${name} has no --${option}`);
  }
}

/** The word after each occurrence of `flag`. */
function valuesOf(flag: string, argv: readonly string[]): readonly string[] {
  return argv.filter((_, at) => argv[at - 1] === flag);
}

function expectThat(isTrue: boolean, otherwise: string): void {
  if (!isTrue) throw new Error(otherwise);
}
