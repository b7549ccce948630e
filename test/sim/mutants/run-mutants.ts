/**
 * `npm run sim:mutants`: runs the stored seed of every mutant, and requires that the stored checker reports it. The unmodified code
 * then runs the same seeds as a control, because a finding that does not depend on the mutant proves nothing.
 *
 *   --find          where the stored seed no longer exposes a mutant, searches for another and stores it
 *   --seeds N       how many seeds that search tries, times the patience of the mutant's world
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
/** The runs that have exposed a mutant, without duplicates, and the name of one such mutant. */
const controls = new Map<string, string>();
let failedControls = 0;

await onAllProcessors(mutants, async (queue) => {
  const shared = new Simulator(schemata.files, LONG_COMPUTATION);
  for (const mutant of queue) await judge(mutant, shared);
  await shared.close();
});
if (!flags["no-control"]) await onAllProcessors([...controls], runControls);

console.log(`mutants: ${mutants.length - uncaught.length} passed, ${uncaught.length} failed`);
if (!flags["no-control"])
  console.log(`controls: ${controls.size - failedControls} passed, ${failedControls} failed`);
if (uncaught.length > 0)
  console.log(
    flags.find
      ? `No seed exposes ${uncaught.join(", ")}. Repair the checker, or strengthen the workload.`
      : "A change of the code can change the history of a seed. To store new seeds: npm run sim:mutants -- --find",
  );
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
  let verdict = schemata.names.has(mutant.name)
    ? await verdictOf(mutant, (run) => shared.execute(run, mutant.name))
    : null;
  // A switch misses code that runs while its module loads, so a mutant counts as uncaught only after it has run in a bundle of its own.
  const isAlone = verdict === null || "problem" in verdict;
  if (isAlone) {
    const own = new Simulator(editedFiles(mutant.edits), SHORT_LIFE);
    verdict = await verdictOf(mutant, (run) => own.execute(run));
    await own.close();
  }
  const label = `${mutant.name.padEnd(52)} ${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(5)} s`;
  if ("problem" in verdict) {
    uncaught.push(mutant.name);
    console.log(`${label}  NOT CAUGHT: ${verdict.problem}`);
    return;
  }
  controls.set(JSON.stringify(runOf(mutant, verdict.seed)), mutant.name);
  console.log(
    `${label}  ${verdict.finding.checker}, seed ${verdict.seed}${isAlone ? ", in its own bundle" : ""}`,
  );
  if (flags.explain) console.log(verdict.finding.message.replace(/^/gm, "    "));
}

function verdictOf(mutant: Mutant, execute: Execute): Promise<Verdict> {
  return replay(mutant, execute)
    .then((replayed) => ("problem" in replayed && flags.find ? search(mutant, execute) : replayed))
    .catch((error: Error) => ({ problem: error.message }));
}

async function replay(mutant: Mutant, execute: Execute): Promise<Verdict> {
  const expected = stored[mutant.name];
  if (expected === undefined) return { problem: "no seed is stored" };
  const { seed, checker } = expected;
  const finding = await execute(runOf(mutant, seed));
  if (finding?.checker === checker) return { seed, finding };
  const instead = finding === null ? "" : `; ${finding.checker} does`;
  return { problem: `${checker} does not report seed ${seed}${instead}` };
}

async function search(mutant: Mutant, execute: Execute): Promise<Verdict> {
  const unexpected: string[] = [];
  const last = seeds * WORLDS[mutant.world].patience;
  for (let seed = 1; seed <= last && unexpected.length < UNEXPECTED_FINDINGS_MAX; seed++) {
    const finding = await execute(runOf(mutant, seed));
    if (finding === null) continue;
    if (mutant.caughtBy.includes(finding.checker)) {
      storeCatch(mutant.name, { seed, checker: finding.checker });
      return { seed, finding };
    }
    unexpected.push(`${finding.checker} in seed ${seed}`);
  }
  if (unexpected.length === 0) return { problem: `it survives ${last} seeds` };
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
