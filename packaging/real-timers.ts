/**
 * The timers of the process as they were when the package was loaded. The bundler puts these in place of the globals in all packaged code, so
 * the fake timers of Jest, Vitest or Sinon do not stop a client or a node: its heartbeats and deadlines concern real peers.
 *
 * They come from Node.js' modules, not from the globals, which Jest can replace before any module is loaded.
 */
import perfHooks from "node:perf_hooks";
import timers from "node:timers";

export const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate } = timers;
export const { performance } = perfHooks;

/** Promises are never faked. */
export function queueMicrotask(callback: () => void): void {
  void Promise.resolve().then(callback);
}
