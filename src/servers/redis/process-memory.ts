// @public

/** What this process takes of the machine's memory. */
let latest: NodeJS.MemoryUsage = { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 };

/** Linux tells it by a file. While the process may open none, what was so last stands: nobody may fail for a figure. */
export function processMemory(): NodeJS.MemoryUsage {
  try {
    latest = process.memoryUsage();
  } catch (error) {
    if (!(error instanceof Error && "code" in error && /^E[MN]FILE$/.test(String(error.code)))) throw error;
  }
  return latest;
}
