/**
 * `npm run drill`: a full, busy fleet of production size replaces its machines, under memory limits that the kernel enforces.
 * @see CONTRIBUTING.md
 */
import { randomInt } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { Drill } from "./drill.ts";
import { LARGE_DRILLS, LargeShardDrill, LOAD_BYTES } from "./large-shard.ts";
import { MemoryGroups } from "./memory-groups.ts";
import { KEY_BYTES } from "./small-keys.ts";
import { STEPS } from "./steps.ts";

const DRILLS = ["cache", "store", ...LARGE_DRILLS] as const;
const USAGE = `usage: npm run drill -- [--seed N] [--only ${DRILLS}] [--steps ${Object.keys(STEPS)}] [--logs FOLDER] [--machine-mib N] [--large-keys N] [--large-mib N]`;
/** /tmp is often in memory, where a data directory would count against the limit of its machine. */
const TEMPORARY = process.env.TMPDIR ?? "/var/tmp";

function readOptions() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      seed: text,
      only: text,
      steps: text,
      logs: text,
      "machine-mib": text,
      "large-keys": text,
      "large-mib": text,
    },
  });
  const only: readonly string[] = values.only?.split(",") ?? DRILLS;
  const drills = DRILLS.filter((name) => only.includes(name));
  if (drills.length !== new Set(only).size) throw new RangeError(`--only takes some of ${DRILLS}`);
  const steps = values.steps?.split(",") ?? Object.keys(STEPS);
  for (const step of steps)
    if (!Object.hasOwn(STEPS, step)) throw new RangeError(`there is no step "${step}"`);
  const seed = integer("--seed", values.seed ?? `${randomInt(2 ** 31)}`, 0, 2 ** 32 - 1);
  const machineMib = integer("--machine-mib", values["machine-mib"] ?? "2048", 512, 65_536);
  const largeMib = integer("--large-mib", values["large-mib"] ?? "4096", 256, 4_096);
  const keysMax = Math.floor((largeMib * 2 ** 20 - LOAD_BYTES) / (KEY_BYTES + 1));
  const keys = values["large-keys"] ?? `${Math.round((largeMib / 4_096) * 20_000_000)}`;
  const largeKeys = integer("--large-keys", keys, 1_000, keysMax);
  return { drills, steps, seed, machineMib, largeMib, largeKeys, logs: values.logs };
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

const { drills, logs, ...options } = orExit(2, readOptions);
const groups = orExit(1, () => new MemoryGroups());
process.once("exit", () => groups.close());
if (logs !== undefined) orExit(2, () => mkdirSync(logs, { recursive: true }));
const dataFolder = mkdtempSync(join(TEMPORARY, "crema-drill-"));
const logFolder = resolve(logs ?? dataFolder);
console.log(`The nodes log to ${logFolder}.`);

let drill: Drill | LargeShardDrill | undefined;
let isInterrupted = false;
// The drill must end in order, because its nodes and cgroups would outlive this process.
for (const event of ["SIGINT", "SIGTERM", "SIGHUP", "uncaughtException"])
  process.on(event, (cause: unknown) => {
    isInterrupted = true;
    drill?.fail(`interrupted by ${cause instanceof Error ? cause.stack : cause}`);
  });

const failed: string[] = [];
for (const name of drills) {
  const shared = { ...options, groups, logFolder, dataFolder };
  drill =
    name === "cache" || name === "store"
      ? new Drill({ ...shared, preset: name })
      : new LargeShardDrill({ ...shared, name });
  if (!(await drill.run()) || isInterrupted) failed.push(name);
  if (isInterrupted) break;
}
console.log(
  `== ${failed.length === 0 ? "passed" : "failed"} in ${(performance.now() / 60_000).toFixed(1)} minutes`,
);
for (const name of failed)
  console.log(
    `The logs are ${join(logFolder, name)}-*.log. To repeat: npm run drill -- --seed ${options.seed} --only ${name} ` +
      `--steps ${options.steps} --machine-mib ${options.machineMib} --large-mib ${options.largeMib} --large-keys ${options.largeKeys}`,
  );
if (failed.length === 0 || logs !== undefined) rmSync(dataFolder, { recursive: true });
process.exit(failed.length === 0 ? 0 : 1);
