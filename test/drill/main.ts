/**
 * `npm run drill`: a full, busy fleet of production size replaces its machines, under memory limits that the kernel enforces.
 * @see CONTRIBUTING.md
 */
import { randomInt } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { Drill } from "./drill.ts";
import { MemoryGroups } from "./memory-groups.ts";
import { STEPS } from "./steps.ts";

const USAGE = `usage: npm run drill -- [--seed N] [--only cache|store] [--steps ${Object.keys(STEPS)}] [--logs FOLDER] [--machine-mib N]`;
/** /tmp is often in memory, where a data directory would count against the limit of its machine. */
const TEMPORARY = process.env.TMPDIR ?? "/var/tmp";

function readOptions() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: { seed: text, only: text, steps: text, logs: text, "machine-mib": text },
  });
  const presets = (["cache", "store"] as const).filter((preset) => preset === (values.only ?? preset));
  if (presets.length === 0) throw new RangeError("--only takes cache or store");
  const steps = values.steps?.split(",") ?? Object.keys(STEPS);
  for (const step of steps)
    if (!Object.hasOwn(STEPS, step)) throw new RangeError(`there is no step "${step}"`);
  const seed = integer("--seed", values.seed ?? `${randomInt(2 ** 31)}`, 0, 2 ** 32 - 1);
  const machineMib = integer("--machine-mib", values["machine-mib"] ?? "2048", 512, 65_536);
  return { presets, steps, seed, machineMib, logs: values.logs };
}

function integer(flag: string, text: string, min: number, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new RangeError(`${flag} takes an integer from ${min} to ${max}`);
}

function orExit<Result>(code: number, attempt: () => Result): Result {
  try {
    return attempt();
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    if (code === 2) console.error(USAGE);
    return process.exit(code);
  }
}

const { presets, logs, ...options } = orExit(2, readOptions);
const groups = orExit(1, () => new MemoryGroups());
process.once("exit", () => groups.close());
if (logs !== undefined) orExit(2, () => mkdirSync(logs, { recursive: true }));
const dataFolder = mkdtempSync(join(TEMPORARY, "crema-drill-"));
const logFolder = resolve(logs ?? dataFolder);
console.log(`The nodes log to ${logFolder}.`);

let drill: Drill | undefined;
let isInterrupted = false;
// The drill must end in order, because its nodes and cgroups would outlive this process.
for (const event of ["SIGINT", "SIGTERM", "SIGHUP", "uncaughtException"])
  process.on(event, (cause: unknown) => {
    isInterrupted = true;
    drill?.fail(`interrupted by ${cause instanceof Error ? cause.stack : cause}`);
  });

const failed: string[] = [];
for (const preset of presets) {
  drill = new Drill({ ...options, preset, groups, logFolder, dataFolder });
  if (!(await drill.run()) || isInterrupted) failed.push(preset);
  if (isInterrupted) break;
}
console.log(
  `== ${failed.length === 0 ? "passed" : "failed"} in ${(performance.now() / 60_000).toFixed(1)} minutes`,
);
for (const preset of failed)
  console.log(
    `The logs are ${join(logFolder, preset)}-*.log. To repeat: npm run drill -- --seed ${options.seed} --only ${preset} ` +
      `--steps ${options.steps} --machine-mib ${options.machineMib}`,
  );
if (failed.length === 0 || logs !== undefined) rmSync(dataFolder, { recursive: true });
process.exit(failed.length === 0 ? 0 : 1);
