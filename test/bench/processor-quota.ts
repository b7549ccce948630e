/** Makes child processes as slow as on small machines of their own: each is stopped while its main thread is ahead of its quota. Linux only. */
import { readFileSync } from "node:fs";

const CHECK_MS = 2;
/** Unused processor time that a process may save up. */
const SAVED_MS_MAX = 3;

/** Gives each of `pids` the share `cores` of a core, until the returned function is called. */
export function limitProcessors(pids: readonly number[], cores: number): () => void {
  const limited = pids.map((pid) => ({ pid, usedMs: usedMsOf(pid), savedMs: 0, isStopped: false }));
  let checkedMs = performance.now();
  const timer = setInterval(() => {
    const earnedMs = (performance.now() - checkedMs) * cores;
    checkedMs = performance.now();
    for (const each of limited) {
      const usedMs = usedMsOf(each.pid);
      each.savedMs = Math.min(SAVED_MS_MAX, each.savedMs + earnedMs - (usedMs - each.usedMs));
      each.usedMs = usedMs;
      const isAhead = each.savedMs < 0;
      if (isAhead !== each.isStopped) process.kill(each.pid, isAhead ? "SIGSTOP" : "SIGCONT");
      each.isStopped = isAhead;
    }
  }, CHECK_MS);
  const release = (): void => {
    clearInterval(timer);
    process.off("exit", release);
    for (const { pid, isStopped } of limited) if (isStopped) process.kill(pid, "SIGCONT");
  };
  process.prependOnceListener("exit", release);
  return release;
}

function usedMsOf(pid: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "latin1"), 10) / 1e6;
}
