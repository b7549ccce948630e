/** `npm run fuzz`: the long run. See docs/internals/fuzzing.md. */
import { randomInt } from "node:crypto";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { TOOL_CACHE } from "../support/tool-cache.ts";
import { loadTarget, targetNames } from "./target.ts";
import { TargetProcess } from "./target-process.ts";

const USAGE = "usage: npm run fuzz -- [--minutes N] [--target NAME] [--seed S] [--seeds COUNT]";
const TARGETS = fileURLToPath(new URL("targets", import.meta.url));
const MINUTES = 10;
/** Longest time that a target runs before the next one is chosen. */
const SLICE_MS = 20_000;

function readOptions() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({ options: { minutes: text, target: text, seed: text, seeds: text } });
  const number = (flag: "minutes" | "seed" | "seeds", isValid: (value: number) => boolean, what: string) => {
    const given = values[flag];
    if (given === undefined) return undefined;
    if (given.trim() === "" || !isValid(Number(given))) throw new Error(`--${flag} must be ${what}`);
    return Number(given);
  };
  const isSeed = (value: number) => Number.isInteger(value) && value >= 0 && value < 2 ** 32;
  const minutes = number("minutes", (value) => value > 0 && Number.isFinite(value), "a positive number");
  const seed = number("seed", isSeed, "an integer from 0 to 4294967295");
  const isReplay = seed !== undefined && minutes === undefined;
  const seeds =
    number("seeds", (value) => Number.isInteger(value) && value > 0, "a positive integer") ??
    (isReplay ? 1 : Infinity);
  const names = targetNames(TARGETS);
  if (values.target !== undefined && !names.includes(values.target))
    throw new Error(`--target must be one of ${names.join(", ")}`);
  return {
    names: values.target === undefined ? names : [values.target],
    firstSeed: seed ?? randomInt(2 ** 30),
    seeds,
    durationMs: (minutes ?? (seeds === Infinity ? MINUTES : Infinity)) * 60_000,
  };
}

async function fuzz({ names, firstSeed, seeds, durationMs }: ReturnType<typeof readOptions>) {
  const targets = await Promise.all(names.map((name) => loadTarget(TARGETS, name)));
  const tallies = targets.map((target) => ({ target, seeds: 0, ms: 0, findings: 0 }));
  const weights = targets.reduce((sum, { weight }) => sum + weight, 0);
  let deadline = performance.now() + durationMs;
  let running: TargetProcess | null = null;
  let isInterrupted = false;
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.on(signal, () => {
      isInterrupted = true;
      deadline = 0;
      running?.kill();
    });
  }
  console.log(`fuzzing ${names.join(", ")} from seed ${firstSeed}`);
  while (performance.now() < deadline) {
    const [tally] = tallies
      .filter((candidate) => candidate.seeds < seeds)
      .sort((a, b) => a.ms / a.target.weight - b.ms / b.target.weight);
    if (tally === undefined) break;
    const { name, weight } = tally.target;
    const start = performance.now();
    const end = start + Math.min(SLICE_MS, (durationMs * weight) / weights);
    running = new TargetProcess(TARGETS, tally.target);
    do {
      const seed = (firstSeed + tally.seeds++) % 2 ** 32;
      const finding = await running.run(seed);
      if (finding === null || isInterrupted) continue;
      tally.findings++;
      console.log(
        `\nFINDING in ${name}: ${finding}\nreplay: npm run fuzz -- --target ${name} --seed ${seed}`,
      );
    } while (tally.seeds < seeds && performance.now() < Math.min(end, deadline));
    await running.close();
    tally.ms += performance.now() - start;
  }
  console.table(
    Object.fromEntries(
      tallies.map(({ target, seeds, ms, findings }) => [
        target.name,
        { seeds, seconds: Math.round(ms / 1_000), findings },
      ]),
    ),
  );
  return tallies.some(({ findings }) => findings > 0) ? 1 : 0;
}

let options: ReturnType<typeof readOptions>;
try {
  options = readOptions();
} catch (error) {
  console.error(`${(error as Error).message}\n${USAGE}`);
  process.exit(2);
}
// Two targets compare replies with the Redis that `.ci/install` has installed.
process.env.PATH = `${join(TOOL_CACHE, "bin")}${delimiter}${process.env.PATH}`;
// The many child processes strip the types of each source file only once.
process.env.NODE_COMPILE_CACHE ??= "node_modules/.cache/crema-tests/compiled";
// Only the long run checks processor time.
process.env.CREMA_FUZZ_TIMED = "1";
process.exitCode = await fuzz(options);
