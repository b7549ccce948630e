/** Abort signals, as the API accepts and listens to them. */

/** The part of `AbortSignal` that Crema uses. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  /** The `cause` of the CREMA_ABORTED error. */
  readonly reason?: unknown;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

interface SharedListener {
  readonly callbacks: Set<() => void>;
  readonly dispatch: () => void;
}

const SHARED_LISTENERS = new WeakMap<AbortSignalLike, SharedListener>();

/**
 * Calls `callback` when `signal` aborts, unless it has aborted already. Returns a function that removes the callback. All callbacks of
 * one signal share one event listener, because Node.js warns of a leak above ten listeners, and searches its list for each new one.
 */
export function addAbortListener(
  signal: AbortSignalLike | null | undefined,
  callback: () => void,
): () => void {
  if (!signal) return () => {};
  let shared = SHARED_LISTENERS.get(signal);
  if (shared === undefined) {
    const callbacks = new Set<() => void>();
    const dispatch = (): void => {
      for (const each of [...callbacks]) if (callbacks.has(each)) each();
    };
    shared = { callbacks, dispatch };
    SHARED_LISTENERS.set(signal, shared);
  }
  if (shared.callbacks.size === 0) signal.addEventListener("abort", shared.dispatch);
  shared.callbacks.add(callback);
  return () => removeAbortListener(signal, callback);
}

/** Removes a callback of {@link addAbortListener}. Does nothing if the callback is not registered. */
export function removeAbortListener(signal: AbortSignalLike | null | undefined, callback: () => void): void {
  const shared = signal ? SHARED_LISTENERS.get(signal) : undefined;
  if (shared?.callbacks.delete(callback) === true && shared.callbacks.size === 0)
    signal?.removeEventListener("abort", shared.dispatch);
}
