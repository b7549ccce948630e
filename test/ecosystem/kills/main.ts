/**
 * `npm run libraries:kills`: queues work while one node after another is killed (`kill -9`) and replaced. Prints what became of their jobs.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "../../bench/command-line.ts";
import { findPrograms, pathOf } from "../../bench/programs.ts";
import { table } from "../../bench/table.ts";
import { PYTHON } from "../../support/tool-cache.ts";
import { startCrema } from "./crema-nodes.ts";
import { startCutRedis } from "./cut-redis.ts";
import type { KilledNodes } from "./killed-nodes.ts";
import { type Outcome, QueueProgram } from "./queue-program.ts";

const FOLDER = "test/ecosystem/programs";
const STARTED_WITHIN_MS = 60_000;
/** Between two kills, so that each meets queues at work. */
const WORK_MS = 2_000;

interface Queue {
  readonly name: string;
  readonly program: string;
  /** It connects as to a cluster of Redis, which one redis-server is not. */
  readonly needsCluster?: boolean;
}

const QUEUES: readonly Queue[] = [
  { name: "bullmq", program: "kills/bullmq.mjs", needsCluster: true },
  { name: "bull", program: "kills/bull.mjs" },
  { name: "bee-queue", program: "kills/bee-queue.mjs" },
  { name: "node-resque", program: "kills/node-resque.mjs" },
  { name: "rq", program: "kills/rq_jobs.py" },
  { name: "celery", program: "kills/celery_tasks.py" },
  { name: "cache-handler", program: "nextjs/kills.mjs" },
];

const USAGE = `npm run libraries:kills -- [options]
  --only PATTERN  those whose name matches this regular expression: ${QUEUES.map(({ name }) => name).join(", ")}
  --kills N       how many nodes are killed, one after the other; default 3
  --redis         a redis-server instead, whose connections break when a node would be killed; without bullmq`;

const given = understood(() => readArguments(process.argv.slice(2)), USAGE);
exitInOrder();
process.exitCode = await run();

function readArguments(args: string[]) {
  const { values } = parseArgs({
    args,
    options: {
      only: { type: "string", default: "" },
      kills: { type: "string", default: "3" },
      redis: { type: "boolean", default: false },
    },
  });
  const pattern = new RegExp(values.only);
  const queues = QUEUES.filter(
    ({ name, needsCluster }) => pattern.test(name) && !(values.redis && needsCluster === true),
  );
  if (queues.length === 0) throw new RangeError(`--only ${values.only}: no queue has this name`);
  return { queues, kills: wholeNumber("--kills", values.kills), redis: values.redis };
}

/** Answers the exit code: 1 when a job was lost. */
async function run(): Promise<number> {
  expectBuilt();
  const directory = mkdtempSync(join(tmpdir(), "crema-kills-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
  const nodes = given.redis
    ? await startCutRedis(pathOf(findPrograms().redis), directory)
    : await startCrema(given.queues.some(({ needsCluster }) => needsCluster === true));
  const programs = given.queues.map(
    ({ name, program }) =>
      new QueueProgram(
        name,
        program.endsWith(".py") ? PYTHON : process.execPath,
        join(FOLDER, program),
        nodes.ports,
      ),
  );
  process.once("exit", () => programs.forEach((program) => void program.kill()));
  try {
    await Promise.all(programs.map((program) => untilWorking(program)));
    await killAll(nodes);
    console.error("no more jobs are added; waiting until all are done");
    const outcomes = await Promise.all(programs.map(ended));
    for (const { name, complaints } of programs)
      if (complaints !== "") console.error(`\n${name}:\n${complaints.trimEnd()}`);
    console.log(`\n${told(programs, outcomes)}`);
    return outcomes.some((outcome) => outcome === null || outcome.lost > 0) ? 1 : 0;
  } finally {
    for (const program of programs) program.kill();
    await nodes.close();
  }
}

async function untilWorking(program: QueueProgram): Promise<void> {
  const isLate = setTimeout(() => program.kill(), STARTED_WITHIN_MS);
  await program.untilWorking();
  clearTimeout(isLate);
  console.error(`${program.name} works`);
}

async function ended(program: QueueProgram): Promise<Outcome | null> {
  const outcome = await program.end();
  console.error(`${program.name} has ended`);
  return outcome;
}

async function killAll(nodes: KilledNodes): Promise<void> {
  for (let kill = 0; kill < given.kills; kill++) {
    await delay(WORK_MS);
    const at = kill % nodes.ports.length;
    const sinceMs = performance.now();
    await nodes.killOne(at);
    const seconds = ((performance.now() - sinceMs) / 1_000).toFixed(1);
    console.error(`killed and replaced node ${at + 1}: all was whole again after ${seconds} s`);
  }
}

function told(programs: readonly QueueProgram[], outcomes: readonly (Outcome | null)[]): string {
  const rows = outcomes.map((outcome, at) => {
    const name = programs[at]?.name ?? "";
    if (outcome === null) return [name, "its program ended", "", "", ""];
    const { jobs, lost, twice, longestPauseMs } = outcome;
    return [name, String(jobs), String(lost), String(twice), `${(longestPauseMs / 1_000).toFixed(1)} s`];
  });
  return table(["queue", "jobs", "lost", "done twice", "longest pause"], rows);
}
