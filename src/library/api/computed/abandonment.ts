/**
 * The end of a load that nobody waits for any more. It works like an `AbortController`, but creates its signal only for a loader that asks
 * for it: a signal and its listeners cost more than the rest of a miss.
 */
export class Abandonment {
  /** The reason, once the load has been abandoned. */
  ended: { readonly reason: unknown } | null = null;
  readonly #listeners: ((reason: unknown) => void)[] = [];
  #controller: AbortController | null = null;

  /** Returns an abandonment that follows the last of `parts`. */
  static ofAll(parts: readonly Abandonment[]): Abandonment {
    if (parts.length === 1) return parts[0] as Abandonment;
    const all = new Abandonment();
    let left = parts.length;
    for (const part of parts) part.onAbandon((reason) => --left === 0 && all.abandon(reason));
    return all;
  }

  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.ended !== null) this.#controller.abort(this.ended.reason);
    }
    return this.#controller.signal;
  }

  /** Calls `listener` if the load is abandoned later. */
  onAbandon(listener: (reason: unknown) => void): void {
    this.#listeners.push(listener);
  }

  throwIfAbandoned(): void {
    if (this.ended !== null) throw this.ended.reason;
  }

  /** Notifies the listeners, and then the loader. Further calls have no effect. */
  abandon(reason: unknown): void {
    if (this.ended !== null) return;
    this.ended = { reason };
    for (const listener of this.#listeners) listener(reason);
    this.#controller?.abort(reason);
  }
}
