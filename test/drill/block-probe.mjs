/**
 * Loaded before a node of the drill. It prints each long turn of the event loop with its processor time, and the time for which it waited
 * for a processor. Only the former is the node's fault. The file is JavaScript, because stripping types would add to the node's memory.
 */
import { readFileSync } from "node:fs";

const PRINTED_MS_MIN = 100;

const readMs = () =>
  readFileSync("/proc/thread-self/schedstat", "latin1")
    .split(" ", 2)
    .map((ns) => ns / 1e6);

let before;
setInterval(() => {
  const now = readMs();
  const [usedMs, starvedMs] = now.map((ms, at) => Math.round(ms - (before ?? now)[at]));
  before = now;
  if (Math.max(usedMs, starvedMs) >= PRINTED_MS_MIN)
    console.log(`turn: ${usedMs} ms used, ${starvedMs} ms starved`);
}, 20).unref();
