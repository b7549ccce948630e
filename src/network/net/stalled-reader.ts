/** Tells a reader that has stopped from one that is slow. A socket reports nothing until a whole write has left, however large that is. */
// @public
import type { Socket } from "node:net";
import type { Timer } from "../../foundation/ports/clock.ts";
import { setStallTimer } from "../../foundation/scheduler/stall-timer.ts";

/** The part of a socket's handle by which Node.js itself keeps a slow write from timing out. Under TLS the parent has the bytes. */
interface WriteHandle {
  readonly writeQueueSize?: number;
  readonly _parent?: WriteHandle;
}

const TIMERS = Object.freeze({
  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
});

/** Calls `onStall` after the first period of `periodMs` in which the operating system has taken none of the bytes that wait in `socket`. */
export function watchReader(socket: Socket | null, periodMs: number, onStall: () => void): Timer {
  const waitingBytes = (): number => {
    const handle = (socket as { _handle?: WriteHandle | null } | null)?._handle;
    return (handle?._parent ?? handle)?.writeQueueSize ?? 0;
  };
  return setStallTimer(TIMERS, periodMs, waitingBytes, onStall);
}
