/**
 * Keeps the compiled code of an idle node. V8's memory reducer discards it, so the next burst of requests would cost up to three times as much.
 * The node frees dropped data itself, see memory-watch.ts. The setting belongs to the process, so only the daemon makes it.
 */
import { setFlagsFromString } from "node:v8";

/** The flag's largest value, about 25 days. */
const DELAY_MS = 2 ** 31 - 1;

/**
 * Postpones the memory reducer, unless the operator has given Node.js a flag that configures it. V8 reads `--no-memory-reducer` only at startup. It reads
 * the delay when the heap first grows, so this function must run before the node's modules are loaded.
 */
export function stayWarm(): void {
  if (process.execArgv.some((flag) => /^--(?!trace).*memory[-_]reducer/.test(flag))) return;
  setFlagsFromString(`--gc-memory-reducer-start-delay-ms=${DELAY_MS}`);
}
