/** `npm run check:long`: runs the named steps, or all that have not passed on this product. It continues after a failure. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { understood } from "../bench/command-line.ts";
import { table } from "../bench/table.ts";
import { TOOL_CACHE } from "../support/tool-cache.ts";
import { LongCheck, SEED_LIMIT } from "./long-check.ts";
import { STEPS } from "./steps.ts";

const NAMES = Object.keys(STEPS);
const USAGE = `npm run check:long -- [STEP ...] [options]
  STEP      one of ${NAMES.join(", ")}; default all that have not passed on this product
  --seed N  the seed of each step, below ${SEED_LIMIT}; default a new one, or the seed with which the step has failed
  --status  runs nothing, and exits with 1 unless the steps have passed`;

const given = understood(readArguments, USAGE);
const check = new LongCheck(".", join(TOOL_CACHE, "long-check"));
const isOpen = (name: string): boolean => check.resultOf(name)?.hasPassed !== true;
const selected = given.names.length > 0 ? given.names : NAMES.filter(isOpen);
if (!given.status) for (const name of selected) await check.run(name, STEPS[name], given.seed);

const rows = NAMES.map((name) => {
  const result = check.resultOf(name);
  if (result === null) return [name, "not run", "", ""];
  return [name, result.hasPassed ? "passed" : "FAILED", `${result.seed}`, (result.seconds / 60).toFixed(1)];
});
console.log(table([`product ${check.product}`, "result", "seed", "minutes"], rows));
const open = selected.filter(isOpen);
if (open.length > 0)
  console.log(`To run the steps that have not passed: npm run check:long -- ${open.join(" ")}`);
process.exitCode = open.length === 0 ? 0 : 1;

function readArguments() {
  const { values, positionals: names } = parseArgs({
    options: { seed: { type: "string" }, status: { type: "boolean", default: false } },
    allowPositionals: true,
  });
  for (const name of names) if (!NAMES.includes(name)) throw new RangeError(`there is no step ${name}`);
  const { seed, status } = values;
  if (seed !== undefined && !(/^\d+$/.test(seed) && Number(seed) < SEED_LIMIT))
    throw new RangeError(`--seed must be a whole number below ${SEED_LIMIT}`);
  return { names, status, seed: seed === undefined ? undefined : Number(seed) };
}
