/**
 * Closes resources in the reverse order of their opening. Code that opens a resource registers it on the
 * spot, so no list of things to close can fall behind the code that opens them.
 * Unlike `AsyncDisposableStack`, it does not yield between resources that close synchronously.
 */
import { assert } from "./assert.ts";

export interface Closeable {
  close(): void | Promise<void>;
}

export class CloseStack implements Closeable {
  readonly #resources: Closeable[] = [];
  #closed: Promise<void> | null = null;

  /** Registers `resource` and returns it. Must not be called after {@link close}. */
  add<Resource extends Closeable | null>(resource: Resource): Resource {
    assert(this.#closed === null, "resources are registered before their stack closes");
    if (resource !== null) this.#resources.push(resource);
    return resource;
  }

  /** Registers a step that is not a `close` method. */
  defer(close: Closeable["close"]): void {
    this.add({ close });
  }

  /** Takes over the resources of `other`. Unlike `add(other)`, closing does not yield after the last of them. */
  adopt(other: CloseStack): void {
    for (const resource of other.#resources.splice(0)) this.add(resource);
  }

  /**
   * Closes each resource once, the newest first, and waits for one before it closes the next. A failure does not
   * stop the others: the promise rejects at the end, with an `AggregateError` if several failed.
   * Every call returns the same promise.
   */
  close(): Promise<void> {
    if (this.#closed !== null) return this.#closed;
    // The promise exists before the first resource closes, because that resource may call close() again.
    let settle: (errors: readonly unknown[]) => void = () => {};
    this.#closed = new Promise((resolve, reject) => {
      settle = (errors) => (errors.length === 0 ? resolve() : reject(combine(errors)));
    });
    void this.#closeAll(settle);
    return this.#closed;
  }

  async #closeAll(settle: (errors: readonly unknown[]) => void): Promise<void> {
    const errors: unknown[] = [];
    for (const resource of this.#resources.splice(0).reverse()) {
      try {
        const closing = resource.close();
        if (closing !== undefined) await closing;
      } catch (error) {
        errors.push(error);
      }
    }
    settle(errors);
  }
}

/**
 * Runs `open` with a new stack. If `open` fails, closes what it has registered and rejects with its error, or with an
 * `AggregateError` if closing fails too. If `open` succeeds, its result owns the resources.
 */
export async function openOrClose<Result>(open: (resources: CloseStack) => Promise<Result>): Promise<Result> {
  const resources = new CloseStack();
  try {
    return await open(resources);
  } catch (error) {
    await resources.close().catch((closeError: unknown) => {
      throw combine([error, closeError]);
    });
    throw error;
  }
}

function combine(errors: readonly unknown[]): unknown {
  return errors.length === 1 ? errors[0] : new AggregateError(errors, errors.map(String).join("; "));
}
