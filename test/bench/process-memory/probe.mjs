/**
 * Loaded into a node with `--import`. Replies to each IPC message with the memory of the process and its longest pauses since the last one.
 * Pauses are measured in processor time of the main thread, so that other programs do not lengthen them. Linux only.
 */
import { openSync, readFileSync, readSync } from "node:fs";
import { PerformanceObserver } from "node:perf_hooks";

const MIB = 2 ** 20;
const schedstat = openSync(`/proc/self/task/${process.pid}/schedstat`, "r");
const text = Buffer.alloc(32);
const threadMs = () => Number.parseInt(text.latin1Slice(0, readSync(schedstat, text, 0, 32, 0)), 10) / 1e6;

/** The latest turns that took 2 ms or more. */
let turns = [];
let longest = { turnMs: 0, gcMs: 0 };
let last = { cpuMs: threadMs(), atMs: performance.now() };

setInterval(() => {
  const now = { cpuMs: threadMs(), atMs: performance.now() };
  const cpuMs = now.cpuMs - last.cpuMs;
  if (cpuMs >= 2) turns = [...turns.slice(-20), { fromMs: last.atMs, toMs: now.atMs, cpuMs }];
  longest.turnMs = Math.max(longest.turnMs, cpuMs);
  last = now;
}, 1).unref();

new PerformanceObserver((list) => {
  const entries = list.getEntries();
  // A collection cannot have taken more processor time than its turn.
  setTimeout(() => {
    for (const { startTime, duration } of entries) {
      const turn = turns.find(({ fromMs, toMs }) => fromMs <= startTime && startTime < toMs);
      longest.gcMs = Math.max(longest.gcMs, Math.min(duration, turn?.cpuMs ?? 2));
    }
  }, 2).unref();
}).observe({ entryTypes: ["gc"] });

process.on("message", () => {
  const { rss, heapTotal, heapUsed, external } = process.memoryUsage();
  const status = readFileSync("/proc/self/status", "latin1");
  // Resident pages of files, such as those that LevelDB maps, can be reclaimed at any time.
  const [peak, files] = [/VmHWM:\s*(\d+)/, /RssFile:\s*(\d+)/].map((field) => field.exec(status)[1] * 1_024);
  const sizes = Object.entries({ rss, peak, files, heapTotal, heapUsed, external });
  process.send({
    ...Object.fromEntries(sizes.map(([name, bytes]) => [`${name}Mib`, Math.round(bytes / MIB)])),
    cpuSeconds: Math.round(threadMs() / 100) / 10,
    turnMs: Math.round(longest.turnMs),
    gcMs: Math.round(longest.gcMs),
  });
  longest = { turnMs: 0, gcMs: 0 };
});
// Otherwise the listener would keep a node alive that has refused its arguments.
process.channel.unref();
