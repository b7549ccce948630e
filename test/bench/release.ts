/**
 * `npm run bench -- release` compares this build with an earlier release. It exits with 1 if an operation needs more calls, copies,
 * messages or log entries, or gets a wrong reply. It also prints the processor time per operation over every interface, which varies too
 * much between starts to decide the result.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { TOOL_CACHE } from "../support/tool-cache.ts";
import { exitInOrder, expectBuilt, secondsOf, shardsOf, understood, wholeNumber } from "./command-line.ts";
import { copiesOf, countCopies, SIZES } from "./counts/copies.ts";
import { callsOf, countOperations, WORKLOADS } from "./counts/operations.ts";
import { type Measurement, measure } from "./measuring.ts";
import { geometricMean, type Pair, runPairs } from "./pairing.ts";
import { findPrograms } from "./programs.ts";
import { type Comparison, compareCosts } from "./release-costs.ts";
import { type BuildCounts, compareCounts } from "./release-counts.ts";
import { RELEASE_ROWS, type Side } from "./rows.ts";
import { Stage } from "./stage.ts";
import { table } from "./table.ts";

const USAGE = `npm run bench -- release [options]
  --against WHAT  a release such as 0.9.0, or the folder of a built checkout; default the last release
  --only PATTERN  rows whose name matches this regular expression, whatever the case
  --no-time       only the counts; the options below concern only the times
  --pairs N       pairs of measurements for each row; default 5
  --seconds S     length of one measurement; default 1, and five times as long with a disk
  --warm-up S     load on each build before a row; default 20
  --shards N      the number of shards, or auto; default 16
  --profile DIR   the first daemon of each build leaves a .cpuprofile in DIR/ours or DIR/other`;
/** Each measurement opens new connections, and does not count this first part. */
const RAMP_UP_SECONDS = 0.2;
/** The builds warm up in turns of this length. One that rests through the whole warm-up of the other is slow in its first pairs. */
const WARM_UP_TURN_SECONDS = 2.5;
/** Checkpoints and compactions come every few seconds. The median of shorter measurements would include them by chance. */
const DURABLE_LENGTH_FACTOR = 5;
const RELEASES = Object.keys(JSON.parse(readFileSync("test/upgrade/releases.json", "utf8")));

const given = understood(readArguments, USAGE);
expectBuilt();
exitInOrder();
const programs = findPrograms();
const otherCheckout = checkoutOf(given.against);
const stages = Object.entries({ ours: ".", other: otherCheckout }).map(
  ([name, checkout]) =>
    new Stage(
      programs,
      given.profile === undefined ? null : join(given.profile, name),
      given.shards,
      checkout,
    ),
);
if (given.operations.length > 0) await reportCounts();
if (given.rows.length > 0) await reportTimes();

async function reportCounts(): Promise<void> {
  const results = await compareCounts(given.operations, async (operations) => {
    console.error(`counting ${operations.join(", ")}`);
    return { ours: await count(".", operations), peer: await count(otherCheckout, operations) };
  });
  const lines = results.map(({ operation, measure, ours, other, verdict }) => [
    `${operation}: ${measure}`,
    ...[ours, other].map((each) => each.toFixed(measure === "calls" ? 0 : 1)),
    verdict,
  ]);
  console.log(`${table(["count per operation", "this build", given.against, ""], lines)}\n`);
  if (results.some(({ verdict }) => verdict !== "ok")) process.exitCode = 1;
}

async function count(checkout: string, operations: readonly string[]): Promise<BuildCounts> {
  const work = await countOperations(
    checkout,
    WORKLOADS.filter(({ name }) => operations.includes(name)),
  );
  const copies = await countCopies(
    checkout,
    operations.filter((name) => name in SIZES),
  );
  return new Map([
    ...work
      .entries()
      .map(
        ([name, counts]) =>
          [
            name,
            { calls: callsOf(counts), messages: counts.messages, "log entries": counts.entries },
          ] as const,
      ),
    ...copies.entries().map(([name, sites]) => [name, { copies: copiesOf(sites) }] as const),
  ]);
}

async function reportTimes(): Promise<void> {
  const lines: string[][] = [];
  const ratios: number[] = [];
  for (const [name, side] of given.rows) {
    console.error(name);
    try {
      const { oursUs, otherUs, ratio } = await compareTimes(side);
      lines.push([name, ...[oursUs, otherUs, ratio].map((each) => each.toFixed(2))]);
      ratios.push(ratio);
    } catch (error) {
      console.error(error);
      lines.push([name, "", "", "FAILED"]);
      process.exitCode = 1;
      await closeStages();
    }
  }
  await closeStages();
  if (ratios.length > 1) lines.push(["geometric mean", "", "", geometricMean(ratios).toFixed(2)]);
  console.log(table(["processor µs per operation", "this build", given.against, "speed"], lines));
}

function readArguments() {
  const { values } = parseArgs({
    options: {
      against: { type: "string", default: RELEASES.at(-1) },
      only: { type: "string", default: "" },
      "no-time": { type: "boolean", default: false },
      pairs: { type: "string", default: "5" },
      seconds: { type: "string", default: "1" },
      "warm-up": { type: "string", default: "20" },
      shards: { type: "string", default: "16" },
      profile: { type: "string" },
    },
  });
  const { against, only, profile } = values;
  if (!RELEASES.includes(against) && !existsSync(join(against, "dist/cli/crema-node.js")))
    throw new RangeError(`${against} is neither a release nor a built checkout`);
  const counted = [...WORKLOADS.map(({ name }) => name), ...Object.keys(SIZES)];
  const timed = values["no-time"] ? [] : Object.entries(RELEASE_ROWS);
  const pattern = new RegExp(only, "i");
  const operations = counted.filter((name) => pattern.test(name));
  const rows = timed.filter(([name]) => pattern.test(name));
  if (operations.length + rows.length === 0) {
    const names = [...counted, ...timed.map(([name]) => name)];
    throw new RangeError(`no row matches ${only}. The rows are:\n${names.join("\n")}`);
  }
  return {
    against,
    operations,
    rows,
    profile,
    pairs: wholeNumber("--pairs", values.pairs),
    seconds: secondsOf("--seconds", values.seconds),
    warmUpSeconds: secondsOf("--warm-up", values["warm-up"]),
    shards: shardsOf(values.shards),
  };
}

/** Returns the folder of the other build. A release is built first, unless it is in the cache. */
function checkoutOf(against: string): string {
  if (!RELEASES.includes(against)) return resolve(against);
  execFileSync("bash", [".ci/install", "release", against], { stdio: "inherit" });
  return join(TOOL_CACHE, `release-${against}`);
}

async function compareTimes(side: Side): Promise<Comparison> {
  const onPair = (title: string, pair: Pair<Measurement>): void =>
    console.error(`  ${title}: speed ${compareCosts(side.work, [pair]).ratio.toFixed(2)}`);
  const runs = [await start(stages[0], side), await start(stages[1], side)];
  for (let left = given.warmUpSeconds; left > 0; left -= WARM_UP_TURN_SECONDS)
    for (const run of runs) await run(Math.min(left, WARM_UP_TURN_SECONDS));
  const seconds = given.seconds * (side.cluster === "crema-durable" ? DURABLE_LENGTH_FACTOR : 1);
  const [ours, peer] = runs.map((run) => () => run(seconds));
  const { pairs } = await runPairs({ pairs: given.pairs, runAgainMax: 0, ours, peer, onPair });
  return compareCosts(side.work, pairs);
}

/** Starts the cluster of `side`. Returns the function that takes a measurement of some seconds. */
async function start(stage: Stage, side: Side): Promise<(seconds: number) => Promise<Measurement>> {
  const [performer] = await stage.set([side]);
  return (seconds) =>
    measure(side, performer, {
      duration: { warmUpSeconds: RAMP_UP_SECONDS, seconds },
      pids: stage.pids,
      programs,
      expectRunning: () => stage.expectRunning(),
    });
}

async function closeStages(): Promise<void> {
  await Promise.all(stages.map((stage) => stage.close()));
}
