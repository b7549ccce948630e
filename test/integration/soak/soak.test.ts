/**
 * One run with every feature on. `npm run soak` holds a gigabyte for a quarter of an hour; the long check runs a few transitions with
 * little data. CONTRIBUTING.md lists the settings.
 */
// @tier long
import { randomInt } from "node:crypto";
import { expect } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { LAST_RELEASE, oldRelease } from "../../upgrade/old-release.ts";
import { LONG, Stopwatch, tell } from "../chaos/figures.ts";
import { itOnHosts } from "../chaos/hosts.ts";
import { testFolder } from "../durability/backup-process.ts";
import { waitUntil } from "../wait-until.ts";
import { Dataset } from "./dataset.ts";
import { COPY_MS, Fleet } from "./fleet.ts";
import { JobQueue } from "./job-queue.ts";
import { expectLevel, peakUsage } from "./resources.ts";
import { Traffic, verifyLedger } from "./traffic.ts";
import { scaleToZero, TRANSITIONS, upgrade } from "./transitions.ts";

const SEED = setting(process.env.CREMA_SOAK_SEED, LONG ? randomInt(1e6) : 1);
const MINUTES = setting(process.env.CREMA_SOAK_MINUTES, LONG ? 15 : 0);
const DATA_MIB = setting(process.env.CREMA_SOAK_MIB, LONG ? 1024 : 4);
const PAUSE_MS = LONG ? 50 : 200;
/** Between the full comparisons, every 47th key is compared. A prime reaches all types. */
const SAMPLE_STRIDE = 47;
const SHORT_RUN = ["stop all old machines together", "break a link"];
/** The cluster begins with 16 shards. They split once, when the second half of the data has arrived. */
const SPLIT_FLAGS = {
  "split-size": `${Math.ceil(DATA_MIB / 18)}mib`,
  "split-after": "30s",
  "shards-min": "16",
  "shards-max": "32",
};

itOnHosts(
  `a fleet keeps ${DATA_MIB} MiB, its totals and its jobs through every transition (seed ${SEED})`,
  async (context) => {
    const clock = new Stopwatch();
    const random = new Random(0, SEED);
    const flags = LONG ? SPLIT_FLAGS : { shards: "4" };
    const fleet = new Fleet(await testFolder(), { dataMib: DATA_MIB, random: random.fork(), flags });
    const dataset = new Dataset(random);
    const growTo = (mib) => fleet.withClient(fleet.machines[0].node, (client) => dataset.growTo(client, mib));

    tell(`soak: seed ${SEED}`);
    await fleet.start(undefined, oldRelease(context, LAST_RELEASE));
    await fleet.createUsers();
    await fleet.crema(["placement", "add", "bull:*:"]);
    await fleet.untilSettled();
    await growTo(DATA_MIB / 2);
    await fleet.startReplica();
    const traffic = new Traffic(fleet, random.fork(), PAUSE_MS);
    const jobs = new JobQueue(6 * PAUSE_MS);
    const run = { fleet, dataset, traffic, jobs, random, outageMs: LONG ? 30_000 : 3_000 };

    const step = async (name, transition, stride = SAMPLE_STRIDE) => {
      const took = new Stopwatch();
      tell(`${Math.round(clock.ms / 1000)} s: ${name}`);
      await transition(run);
      const { shardCount } = await fleet.untilSettled();
      tell(
        `  ${shardCount} shards settled after ${Math.round(took.ms / 1000)} s; ${traffic.takeAvailability()}`,
      );
      await verify(run, stride);
      const usage = {
        machine: peakUsage(fleet.machines.map(({ node }) => node)),
        replica: peakUsage([fleet.replica]),
      };
      tell(`  ${JSON.stringify(usage)}`);
      return usage;
    };

    await step(`upgrade from ${LAST_RELEASE}`, upgrade);
    const usages = [await step("double the data", () => growTo(DATA_MIB))];
    const transitions = random.shuffle(
      Object.entries(TRANSITIONS).filter(([name]) => LONG || SHORT_RUN.includes(name)),
    );
    for (const [name, transition] of transitions) usages.push(await step(name, transition));
    usages.push(await step("scale to zero and back", scaleToZero));
    while (clock.ms < MINUTES * 60_000) usages.push(await step(...random.shuffle(transitions)[0]));
    await step("compare all keys", () => {}, 1);

    await Promise.all([traffic.stop(), jobs.stop()]);
    for (const kind of ["machine", "replica"])
      expectLevel(
        kind,
        usages.map((usage) => usage[kind]),
      );
    tell(`soak: ${JSON.stringify({ keys: dataset.keyCount, jobs: jobs.total, ...traffic.totals })}`);
  },
  (MINUTES + 30) * 60_000,
);

async function verify({ fleet, dataset, traffic, jobs }, stride) {
  await Promise.all([traffic.verifyReplies(), jobs.verify()]);
  const ledger = traffic.acknowledged();
  await fleet.withClient(fleet.machines.at(-1).node, async (client) => {
    await verifyLedger(client, ledger);
    await dataset.verify(client, stride);
    await expect(client.ask("GET", "other")).rejects.toThrow(/^NOPERM/);
  });
  await fleet.withClient(fleet.replica, async (client) => {
    await waitUntil("the read replica has caught up", COPY_MS, () => client.ask("GET", ledger.at(-1)));
    await waitUntil("the read replica has the ledger", 10_000, () => verifyLedger(client, ledger));
    await dataset.verify(client, stride);
  });
  await waitUntil("the cluster reports no problem", COPY_MS, async () => {
    const { problems = [], backup } = await fleet.machines.at(-1).node.status();
    expect([...problems, backup?.problem ?? ""].join("")).toBe("");
    await fleet.crema(["status", "--check"]);
  });
}

function setting(given, usual) {
  const text = given ?? `${usual}`;
  if (!/^\d+$/.test(text))
    throw new RangeError(`a setting of the soak test must be a whole number, got "${text}"`);
  return Number(text);
}
