/** The steps of `npm run check:long`, in the order in which they run. */
import { LONG_COMPUTATION } from "../support/short-life.ts";

/** Returns the shell commands of a step, which run at the same time. `seed` is below 2^31. */
export type Step = (seed: number) => readonly string[];

const simulate = (first: number, flags: string): string =>
  `node ${LONG_COMPUTATION.join(" ")} lib/crema.js sim run --first ${first} ${flags}`;
/** With CI=true, a test whose tools are missing fails instead of being skipped. */
const tests = (selection: string): string => `CI=true npm run --silent test:all -- ${selection}`;
const atFullSize = (selection: string): string => `CREMA_TESTS=long ${tests(selection)}`;

export const STEPS: Readonly<Record<string, Step>> = {
  shuffle: (seed) => [tests(`--project unit --sequence.shuffle --sequence.seed=${seed}`)],
  // A seed costs more with each shard, so most seeds have few.
  "sim-1": (seed) => [simulate(seed, "--seeds 400 --shards 1 --nodes 3 --minutes 0.2")],
  "sim-4": (seed) => [simulate(seed + 400, "--seeds 550 --shards 4 --minutes 0.1")],
  "sim-16": (seed) => [simulate(seed + 950, "--seeds 50 --shards 16 --minutes 0.1")],
  shapes: () => [atFullSize("test/sim/seeds -t another.shape")],
  chaos: () => [tests("--project long")],
  "stored-data": () => [
    atFullSize(
      "test/upgrade/data-directories test/upgrade/backups test/upgrade/replica-directory test/streams/import/follow",
    ),
  ],
  "byte-path": () => [atFullSize("test/integration/byte-path")],
  executable: () => [
    `npm run --silent pack:executable -- --no-archive && CREMA_EXECUTABLE=dist/executable/bin ${tests("--project '*-timing' --project '*-browser' test/integration")}`,
  ],
  // A fuzzer uses one processor.
  fuzz: (seed) =>
    [seed, seed + 2 ** 30].map((first) => `npm run --silent fuzz -- --minutes 4 --seed ${first}`),
  release: () => ["npm run --silent bench -- release"],
  overload: () => ["npm run --silent bench -- overload --only redis --shards 16"],
  drill: (seed) => [`npm run --silent drill -- --seed ${seed}`],
  lab: () => ["npm run --silent lab"],
};
