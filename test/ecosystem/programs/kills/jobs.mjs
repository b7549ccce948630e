// Jobs for a queue whose nodes are killed: more of them until standard input ends, and then a count of what was done.
const BATCH = 20;
const PAUSE_MS = 200;
/** All that was left by a dead worker or node is taken up again in this time. */
const IDLE_MS = 120_000;

const runs = [];
let doneAtMs = 0;
let longestPauseMs = 0;
let isOver = false;
process.stdin
  .on("data", () => {})
  .on("end", () => {
    isOver = true;
  });

/** What a worker does with the job `number`. The first word of a program is that it works. */
export async function work(number) {
  await pause(5);
  if (doneAtMs === 0) console.log("working");
  else if (!isOver) longestPauseMs = Math.max(longestPauseMs, performance.now() - doneAtMs);
  doneAtMs = performance.now();
  runs[number] = (runs[number] ?? 0) + 1;
}

/**
 * Adds jobs, waits until all have been done, and tells how that went. `add(numbers)` may fail while a node is away: then it is called again, and
 * jobs that were taken all the same may be there twice. Jobs are lost when none was done for `idleMs`.
 */
export async function untilAllDone(add, idleMs = IDLE_MS) {
  let jobs = 0;
  let refused = 0;
  while (!isOver) {
    const numbers = Array.from({ length: BATCH }, () => jobs++);
    for (let isTaken = false; !isTaken;) {
      isTaken = await add(numbers).then(
        () => true,
        (error) => {
          if (refused++ === 0) console.error(`add: ${error.message}`);
          return false;
        },
      );
      await pause(PAUSE_MS);
    }
  }
  const open = () => Array.from({ length: jobs }, (_, at) => at).filter((at) => runs[at] === undefined);
  const overMs = performance.now();
  while (open().length > 0 && performance.now() - Math.max(overMs, doneAtMs) < idleMs) await pause(PAUSE_MS);
  const lost = open();
  if (lost.length > 0) console.error(`never done: ${lost.slice(0, 9).join(", ")}`);
  const twice = runs.filter((count) => count > 1).length;
  console.log(JSON.stringify({ jobs, refused, twice, lost: lost.length, longestPauseMs }));
  process.exit(0);
}

function pause(forMs) {
  return new Promise((resolve) => setTimeout(resolve, forMs));
}
