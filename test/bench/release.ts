/**
 * `npm run bench -- release` compares this build with an earlier release over every interface. Both run the same load in turn. The
 * result is processor time per operation, which depends less on the machine's other work than a rate does. It exits with 1 if a row
 * fails or is below the floor, or if the mean of the rows is below its own. The verdict needs an otherwise idle machine.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { TOOL_CACHE } from "../support/tool-cache.ts";
import { exitInOrder, expectBuilt, secondsOf, shardsOf, understood, wholeNumber } from "./command-line.ts";
import { type Measurement, measure } from "./measuring.ts";
import { type Pair, runPairs } from "./pairing.ts";
import { findPrograms } from "./programs.ts";
import {
  type Comparison,
  compareCosts,
  compareMean,
  compareOverStarts,
  EXEMPT_ROWS,
  MEAN_RATIO_MIN,
  RATIO_MIN,
} from "./release-costs.ts";
import { RELEASE_ROWS, type Side } from "./rows.ts";
import { Stage } from "./stage.ts";
import { table } from "./table.ts";

const USAGE = `npm run bench -- release [options]
  --against WHAT  a release such as 0.8.0, or the folder of a built checkout; default the last release
  --only PATTERN  rows whose name matches this regular expression, whatever the case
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
const stages = Object.entries({ ours: ".", other: checkoutOf(given.against) }).map(
  ([name, checkout]) =>
    new Stage(
      programs,
      given.profile === undefined ? null : join(given.profile, name),
      given.shards,
      checkout,
    ),
);
const lines: string[][] = [];
const ratios: number[] = [];
for (const [name, side] of given.rows) {
  console.error(name);
  try {
    const ownFloor = EXEMPT_ROWS.get(name);
    const { oursUs, otherUs, ratio, isSlower } = await compare(side, ownFloor ?? RATIO_MIN);
    const verdict = `${isSlower ? "SLOWER" : "ok"}${ownFloor === undefined ? "" : ` (exempt, floor ${ownFloor})`}`;
    lines.push([name, ...[oursUs, otherUs, ratio].map((each) => each.toFixed(2)), verdict]);
    if (isSlower) process.exitCode = 1;
    if (ownFloor === undefined) ratios.push(ratio);
  } catch (error) {
    console.error(error);
    lines.push([name, "", "", "", "FAILED"]);
    process.exitCode = 1;
    await closeStages();
  }
}
await closeStages();
// The mean of a few chosen rows is as noisy as they are.
if (given.only === "") {
  const { ratio, isSlower } = compareMean(ratios);
  lines.push([
    `geometric mean, floor ${MEAN_RATIO_MIN}`,
    "",
    "",
    ratio.toFixed(2),
    isSlower ? "SLOWER" : "ok",
  ]);
  if (isSlower) process.exitCode = 1;
}
console.log(
  table(["processor µs per operation", "this build", given.against, "speed", `floor ${RATIO_MIN}`], lines),
);

function readArguments() {
  const { values } = parseArgs({
    options: {
      against: { type: "string", default: RELEASES.at(-1) },
      only: { type: "string", default: "" },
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
  const rows = Object.entries(RELEASE_ROWS).filter(([name]) => new RegExp(only, "i").test(name));
  if (rows.length === 0)
    throw new RangeError(`no row matches ${only}. The rows are:\n${Object.keys(RELEASE_ROWS).join("\n")}`);
  return {
    against,
    only,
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

function compare(side: Side, ratioMin: number): Promise<Comparison> {
  const onPair = (title: string, pair: Pair<Measurement>): void =>
    console.error(`  ${title}: speed ${compareCosts(side.work, [pair]).ratio.toFixed(2)}`);
  return compareOverStarts(side.work, ratioMin, async (isRestart) => {
    if (isRestart) await closeStages();
    const runs = [await start(stages[0], side), await start(stages[1], side)];
    for (let left = given.warmUpSeconds; left > 0; left -= WARM_UP_TURN_SECONDS)
      for (const run of runs) await run(Math.min(left, WARM_UP_TURN_SECONDS));
    const seconds = given.seconds * (side.cluster === "crema-durable" ? DURABLE_LENGTH_FACTOR : 1);
    const [ours, peer] = runs.map((run) => () => run(seconds));
    return (await runPairs({ pairs: given.pairs, runAgainMax: 0, ours, peer, onPair })).pairs;
  });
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
