/**
 * `npm run sim:mutants`: runs the stored seed of every mutant. If the mutant survives it, further seeds run, and one of them must expose it.
 * The unmodified code then runs the same seeds as a control, because a finding that does not depend on the mutant proves nothing.
 *
 *   --find          stores the seeds that replace stale ones
 *   --seeds N       how many further seeds run, times the patience of the mutant's world
 *   --mutant NAME   only this mutant; may be repeated
 *   --no-control    skips the control
 *   --explain       prints each finding
 */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { LONG_COMPUTATION, SHORT_LIFE } from "../../support/short-life.ts";
import { ALL_MUTANTS } from "./all-mutants.ts";
import { editedFiles, type Mutant } from "./mutant.ts";
import { schemataOf } from "./schemata.ts";
import { type Finding, type Run, Simulator } from "./simulator.ts";
import { readCatches, storeCatch } from "./stored-catches.ts";
import { WORLDS } from "./worlds.ts";

/** A search ends after this many findings of checkers that the mutant does not name: its `caughtBy` is probably wrong. */
const UNEXPECTED_FINDINGS_MAX = 8;

type Execute = (run: Run) => Promise<Finding | null>;
type Verdict = { readonly seed: number; readonly finding: Finding } | { readonly problem: string };

const { values: flags } = parseArgs({
  options: {
    find: { type: "boolean", default: false },
    seeds: { type: "string", default: "30" },
    mutant: { type: "string", multiple: true, default: [] },
    "no-control": { type: "boolean", default: false },
    explain: { type: "boolean", default: false },
  },
});
const seeds = Number(flags.seeds);
if (!Number.isInteger(seeds) || seeds < 1) throw new RangeError("--seeds must be a whole number above 0");
for (const name of flags.mutant)
  if (!ALL_MUTANTS.some((mutant) => mutant.name === name)) throw new RangeError(`there is no mutant ${name}`);

const mutants = ALL_MUTANTS.filter(({ name }) => flags.mutant.length === 0 || flags.mutant.includes(name));
const schemata = schemataOf(mutants);
const stored = readCatches();
const uncaught: string[] = [];
/** The mutants that were exposed, but not as `catches.json` states. */
const stale: string[] = [];
/** The runs that have exposed a mutant, without duplicates, and the name of one such mutant. */
const controls = new Map<string, string>();
let failedControls = 0;

await onAllProcessors(mutants, async (queue) => {
  const shared = new Simulator(schemata.files, LONG_COMPUTATION);
  for (const mutant of queue) await judge(mutant, shared);
  await shared.close();
});
if (!flags["no-control"]) await onAllProcessors([...controls], runControls);

if (stale.length > 0)
  console.log(
    flags.find
      ? `stored new seeds for ${stale.join(", ")}`
      : `stale seeds: ${stale.join(", ")}. To store the new ones: npm run sim:mutants -- --find`,
  );
console.log(`mutants: ${mutants.length - uncaught.length} passed, ${uncaught.length} failed`);
if (!flags["no-control"])
  console.log(`controls: ${controls.size - failedControls} passed, ${failedControls} failed`);
if (uncaught.length > 0)
  console.log(`No seed exposes ${uncaught.join(", ")}. Repair the checker, or strengthen the workload.`);
process.exitCode = uncaught.length + failedControls === 0 ? 0 : 1;

/** Calls `work` once per processor. The calls share one queue. */
async function onAllProcessors<Item>(
  items: readonly Item[],
  work: (queue: Iterable<Item>) => Promise<void>,
): Promise<void> {
  const queue = items.values();
  await Promise.all(
    Array.from({ length: Math.min(items.length, availableParallelism()) }, () => work(queue)),
  );
}

async function judge(mutant: Mutant, shared: Simulator): Promise<void> {
  const startedMs = performance.now();
  const own = new Simulator(editedFiles(mutant.edits), SHORT_LIFE);
  // A switch misses code that runs while its module loads, so a mutant survives a seed only after it has run in a bundle of its own.
  const executors: Execute[] = [(run) => own.execute(run)];
  if (schemata.names.has(mutant.name)) executors.unshift((run) => shared.execute(run, mutant.name));
  const verdict = await verdictOf(mutant, executors);
  await own.close();
  const label = `${mutant.name.padEnd(52)} ${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(5)} s`;
  if ("problem" in verdict) {
    uncaught.push(mutant.name);
    console.log(`${label}  NOT CAUGHT: ${verdict.problem}`);
    return;
  }
  const { seed, finding } = verdict;
  const isStale = seed !== stored[mutant.name]?.seed || finding.checker !== stored[mutant.name]?.checker;
  if (isStale) stale.push(mutant.name);
  if (isStale && flags.find) storeCatch(mutant.name, { seed, checker: finding.checker });
  controls.set(JSON.stringify(runOf(mutant, seed)), mutant.name);
  console.log(`${label}  ${finding.checker}, seed ${seed}${isStale ? "; the stored seed is stale" : ""}`);
  if (flags.explain) console.log(finding.message.replace(/^/gm, "    "));
}

/** Runs the stored seed with each executor before any further seed, because a search costs many runs. */
async function verdictOf(mutant: Mutant, executors: readonly Execute[]): Promise<Verdict> {
  const storedSeed = stored[mutant.name]?.seed;
  const further = Array.from({ length: seeds * WORLDS[mutant.world].patience }, (_, at) => at + 1);
  const rounds = [
    storedSeed === undefined ? [] : [storedSeed],
    further.filter((seed) => seed !== storedSeed),
  ];
  let problem = "";
  for (const candidates of rounds)
    for (const execute of executors) {
      const verdict = await search(mutant, candidates, execute).catch(
        (error: Error): Verdict => ({ problem: error.message }),
      );
      if (!("problem" in verdict)) return verdict;
      problem = verdict.problem;
    }
  return { problem };
}

/** Returns the first of `candidates` in which one of the mutant's checkers reports it. */
async function search(mutant: Mutant, candidates: readonly number[], execute: Execute): Promise<Verdict> {
  const unexpected: string[] = [];
  for (const seed of candidates) {
    const finding = await execute(runOf(mutant, seed));
    if (finding === null) continue;
    if (mutant.caughtBy.includes(finding.checker)) return { seed, finding };
    if (unexpected.push(`${finding.checker} in seed ${seed}`) === UNEXPECTED_FINDINGS_MAX) break;
  }
  if (unexpected.length === 0) return { problem: `it survives ${candidates.length} further seeds` };
  return {
    problem: `only checkers other than ${mutant.caughtBy.join(", ")} report it: ${unexpected.join(", ")}`,
  };
}

async function runControls(queue: Iterable<readonly [run: string, mutant: string]>): Promise<void> {
  const simulator = new Simulator(new Map(), LONG_COMPUTATION);
  for (const [run, mutant] of queue) {
    const finding = await simulator.execute(JSON.parse(run));
    if (finding === null) continue;
    failedControls++;
    console.log(`CONTROL FAILED: ${finding.checker} reports the unmodified code: ${finding.message}`);
    console.log(`    to repeat it: npm run sim:mutants -- --mutant ${mutant}`);
  }
  await simulator.close();
}

function runOf({ world, options }: Mutant, seed: number): Run {
  const { scenario, options: usual } = WORLDS[world];
  return { scenario, options: { ...usual, ...options }, seed };
}
