/**
 * This module is preloaded into a node with `--import`. On SIGUSR2 it prints how often each function was called since the last signal,
 * according to V8's precise coverage. Functions of Node.js itself are left out.
 */
import { Session } from "node:inspector/promises";

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });

process.on("SIGUSR2", async () => {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const counts: Record<string, number> = {};
  for (const { url, functions } of result) {
    if (!url.startsWith("file:") || url === import.meta.url) continue;
    const file = url.replace(/^.*\/(dist|node_modules)\//, "");
    for (const { functionName, ranges } of functions) {
      const [{ count, startOffset }] = ranges;
      if (count > 0) counts[`${file}@${startOffset} ${functionName}`] = count;
    }
  }
  console.log(JSON.stringify({ counts }));
});
