/**
 * `npm run bench`: the same work for our cluster, for etcd and for Redis, in turn, on this machine. Rows are in `rows.ts`, how
 * they are paired in `pairing.ts`. Progress goes to standard error, results to standard output.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readArguments, USAGE } from "./arguments.ts";
import { expectBuilt, type Shards, understood } from "./command-line.ts";
import { isApplication } from "./load/applications.ts";
import { describeMachine } from "./machine.ts";
import { type Circumstances, type Measurement, measure } from "./measuring.ts";
import { type Pair, type PairedRun, runPairs } from "./pairing.ts";
import { findPrograms, missingFor, type Program, type Programs } from "./programs.ts";
import { applicationMeanOf, applicationPlotOf, metricsOf, type RowResult, tablesOf } from "./report.ts";
import { ROWS, type Row, type Side } from "./rows.ts";
import { type Performer, Stage } from "./stage.ts";

const WARM_UP_SECONDS = 0.5;
const PAIRS_FOR_PUBLICATION = 5;
/** The commands for which V8 has had time to compile the code of each cluster. */
const warmCommands = new WeakMap<Performer, Set<string>>();

const given = understood(() => readArguments(process.argv.slice(2)), USAGE);
const rows = ROWS.filter(({ name }) => given.only.test(name));
if (rows.length === 0) {
  console.error(`no row's name matches ${given.only}: npm run bench -- --list names them all`);
  process.exitCode = 2;
} else if (given.list) console.log(rows.map(({ name }) => name).join("\n"));
else process.exitCode = await run();

/** Runs all rows and prints what came out, also when some failed. Answers the exit code. */
async function run(): Promise<number> {
  expectBuilt();
  for (const folder of [given.profile, given.svg])
    if (folder !== null) mkdirSync(folder, { recursive: true });
  const programs = findPrograms();
  const heading = headingOf(programs);
  console.error(heading);
  const results: RowResult[] = [];
  const failures: string[] = [];
  const report = [heading];
  for (const shards of given.shards) {
    const measured = await runRows(shards, programs, failures);
    results.push(...measured);
    report.push(`--shards ${shards}`, tablesOf(measured), ...applicationMeanOf(measured));
  }
  const figures = results.flatMap((result) =>
    metricsOf(result).map((figure) => ({ ...figure, shards: result.shards })),
  );
  console.log(given.json ? JSON.stringify(figures, null, 2) : [...report, ...failures].join("\n\n"));
  const plot = applicationPlotOf(results);
  if (given.svg !== null && plot !== null) writeFileSync(join(given.svg, "applications.svg"), plot);
  return failures.length === 0 && results.length > 0 ? 0 : 1;
}

/** Runs all rows on clusters with these shards. Appends the rows that fail to `failures`. */
async function runRows(shards: Shards, programs: Programs, failures: string[]): Promise<RowResult[]> {
  const stage = new Stage(programs, given.profile, shards, ".", given.readLeases);
  const interrupt = (): void => void stage.close().finally(() => process.exit(130));
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  const results: RowResult[] = [];
  try {
    for (const row of rows) {
      const title = `${row.name}, --shards ${shards}`;
      const missing = missingFor(row.ours, programs);
      if (missing.length > 0) {
        console.error(`\n${title}: left out, it needs ${missing.map(({ name }) => name).join(" and ")}`);
        continue;
      }
      console.error(`\n${title}`);
      try {
        results.push({ row, shards, run: await runRow(row, stage, programs) });
      } catch (error) {
        const text = `${title}: FAILED: ${error instanceof Error ? error.message : error}`;
        console.error(text);
        failures.push(text);
        // Whatever is left of it must not stand in the next row's way.
        await stage.close();
      }
    }
  } finally {
    await stage.close();
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  }
  return results;
}

async function runRow(row: Row, stage: Stage, programs: Programs): Promise<PairedRun<Measurement>> {
  const peerSide = row.peer !== null && missingFor(row.peer, programs).length === 0 ? row.peer : null;
  const sides = peerSide === null ? [row.ours] : [row.ours, peerSide];
  const [ours, peer] = await stage.set(sides);
  if (ours === undefined) throw new Error("nothing runs");
  await store(row.ours, ours);
  if (peerSide !== null && peer !== undefined) await store(peerSide, peer);
  const duration = { warmUpSeconds: WARM_UP_SECONDS, seconds: given.seconds };
  const circumstances = { duration, pids: stage.pids, programs, expectRunning: () => stage.expectRunning() };
  await warmUp(row.ours, ours, circumstances);
  return await runPairs<Measurement>({
    pairs: given.pairs,
    runAgainMax: given.pairs,
    ours: () => measure(row.ours, ours, circumstances),
    peer: peerSide === null || peer === undefined ? null : () => measure(peerSide, peer, circumstances),
    onPair: (title, pair, disturbance) => console.error(`  ${title}: ${pairText(pair, disturbance)}`),
  });
}

async function warmUp(side: Side, performer: Performer, circumstances: Circumstances): Promise<void> {
  const commands = warmCommands.get(performer) ?? new Set();
  if (commands.has(side.work.command)) return;
  warmCommands.set(performer, commands.add(side.work.command));
  const duration = { warmUpSeconds: WARM_UP_SECONDS, seconds: given.warmUpSeconds };
  await measure(side, performer, { ...circumstances, duration });
}

async function store({ stored, work }: Side, { worker, cluster }: Performer): Promise<void> {
  if (work.type !== "resp") return;
  // One pass stores every key that an application reads.
  if (isApplication(work.command)) await worker.prefill({ ...work, pipeline: 16 }, cluster.ports);
  else if (stored !== undefined)
    await worker.prefill({ ...work, command: stored, pipeline: 1 }, cluster.ports);
}

function pairText({ ours, peer }: Pair<Measurement>, disturbance: string | null): string {
  const text = ({ perSecond, outcome, loadCores }: Measurement) =>
    `${Math.round(perSecond).toLocaleString("en")}/s, p50 ${outcome.p50Ms.toPrecision(3)} ms, load ${loadCores.toFixed(2)} cores`;
  const both = peer === null ? text(ours) : `${text(ours)} | ${text(peer)}`;
  return disturbance === null ? both : `${both} (disturbed: ${disturbance})`;
}

/** Under what circumstances it was measured. */
function headingOf(programs: Programs): string {
  const lines = [describeMachine(tmpdir())];
  for (const { name, path, version, package: packageName } of Object.values(programs) as readonly Program[]) {
    if (path !== null) lines.push(`${name} ${version}`);
    else
      lines.push(
        `${name} is not installed, rows against it run ours alone: apt-get install -y ${packageName}`,
      );
  }
  lines.push("keys of 16 bytes, values of 64, 100,000 keys; three copies; etcd always syncs to disk");
  lines.push(`${given.pairs} pairs of ${given.seconds} s each, after a warm-up`);
  if (given.readLeases) lines.push("our nodes run with --read-leases");
  if (given.pairs < PAIRS_FOR_PUBLICATION) lines.push("fewer than five pairs: for trying only");
  return lines.join("\n");
}
