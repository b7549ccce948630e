/** The calls of one thread, recorded in shared memory so that they survive its termination. */
export const [GET, SET, SET_IF_ABSENT, DELETE] = [0, 1, 2, 3];
/** The result of a read that returned bytes which nobody wrote. */
export const TORN = -1;
export const CALLS_MAX = 6_000;
const FIELDS = 6;

export function newHistory() {
  return new Int32Array(new SharedArrayBuffer(4 * (1 + FIELDS * CALLS_MAX)));
}

/** `clock` is a counter of all threads. */
export function record(history, clock, key, kind, value, call) {
  const at = 1 + FIELDS * history[0];
  history.set([key, kind, value, Atomics.add(clock, 0, 1) + 1], at);
  Atomics.add(history, 0, 1);
  history[at + 4] = call();
  history[at + 5] = Atomics.add(clock, 0, 1) + 1;
}

/** A call without an end may or may not have taken effect, but only before `stoppedAt`. */
export function callsIn(history, stoppedAt) {
  return Array.from({ length: history[0] }, (_, index) => {
    const [key, kind, value, start, result, end] = history.subarray(1 + FIELDS * index);
    return { key, kind, value, start, result, end: end || stoppedAt, isCut: end === 0 };
  });
}

/**
 * Returns the first call on one key that no order explains, or null. It keeps every state that the key can have, with the
 * running calls that have taken effect in it. 0 is an absent key. With `evicts`, the key may vanish at any moment.
 * @see Lowe, "Testing for linearizability" (2017), section 4
 */
export function unexplainedCall(calls, evicts) {
  const events = calls
    .flatMap((call) => [
      [call.start, call],
      [call.end, call],
    ])
    .sort(([a], [b]) => a - b);
  const running = [];
  // State times 2^16, plus one bit for each running call that has taken effect.
  let possible = new Set([0]);
  for (const [time, call] of events) {
    if (time === call.start) {
      running[[...running, undefined].indexOf(undefined)] = call;
      continue;
    }
    for (const each of possible) {
      const [state, done] = [Math.floor(each / 65_536), each % 65_536];
      if (evicts) possible.add(done);
      for (const [slot, other] of running.entries()) {
        const next = other === undefined || done & (1 << slot) ? null : stateAfter(other, state);
        if (next !== null) possible.add(next * 65_536 + (done | (1 << slot)));
      }
    }
    const bit = 1 << running.indexOf(call);
    running[running.indexOf(call)] = undefined;
    const kept = [...possible].filter((each) => call.isCut || (each % 65_536) & bit);
    possible = new Set(kept.map((each) => each - ((each % 65_536) & bit)));
    if (possible.size === 0) return call;
  }
  return null;
}

/** null if the call cannot have had its result in this state. */
function stateAfter({ kind, value, result, isCut }, state) {
  const [expected, next] = [
    [state, state],
    [1, value],
    [Number(state === 0), state || value],
    [Number(state !== 0), 0],
  ][kind];
  return isCut || result === expected ? next : null;
}
