/**
 * Keeps the SDK's clients for one service, and replaces them when their credentials are refused. A client holds credentials without an
 * expiry time for ever, and remembers failed lookups of its settings, so only a new one sees a rotated key.
 */
// @public

interface Generation<Clients> {
  readonly clients: Promise<Clients>;
  /** The number of running calls. A replaced generation is destroyed when its last call ends. */
  calls: number;
}

export class AwsConnection<Clients extends { destroy(): void }> {
  readonly #open: () => Promise<Clients>;
  #current: Generation<Clients> | null = null;
  #isClosed = false;

  /** `open` is first called by {@link run}, and must read all settings again. */
  constructor(open: () => Promise<Clients>) {
    this.#open = open;
  }

  /** Runs `call`. If the credentials of existing clients are refused, runs it once more with new clients. */
  async run<Result>(call: (clients: Clients) => Promise<Result>): Promise<Result> {
    const isNew = this.#current === null;
    try {
      return await this.#attempt(call);
    } catch (error) {
      if (isNew || !needsNewClients(error)) throw error;
      return this.#attempt(call);
    }
  }

  /** Refuses further calls. Calls in progress continue until their callers abort them. */
  close(): void {
    const current = this.#current;
    this.#isClosed = true;
    this.#current = null;
    if (current !== null) this.#destroyIfUnused(current);
  }

  async #attempt<Result>(call: (clients: Clients) => Promise<Result>): Promise<Result> {
    if (this.#isClosed) throw new Error("the connection is closed");
    this.#current ??= { clients: this.#open(), calls: 0 };
    const generation = this.#current;
    generation.calls++;
    try {
      const clients = await generation.clients.catch((error: unknown) => {
        if (this.#current === generation) this.#current = null;
        throw error;
      });
      return await call(clients);
    } catch (error) {
      if (this.#current === generation && needsNewClients(error)) this.#current = null;
      throw error;
    } finally {
      generation.calls--;
      this.#destroyIfUnused(generation);
    }
  }

  #destroyIfUnused(generation: Generation<Clients>): void {
    if (generation.calls > 0 || generation === this.#current) return;
    // A failure to open is ignored here, because the callers of `run` have already received it.
    generation.clients.then(
      (clients) => clients.destroy(),
      () => {},
    );
  }
}

/** The HTTP status of an error of the SDK; 0 if there was no response. */
export function statusOf(error: unknown): number {
  return (
    (error as { readonly $metadata?: { readonly httpStatusCode?: number } }).$metadata?.httpStatusCode ?? 0
  );
}

/**
 * Whether new clients might avoid `error`. The HTTP status decides, because servers differ in their error codes; an expired token
 * gives 400. An error without metadata was raised before a request was sent, for example because no credentials were found.
 */
function needsNewClients(error: unknown): boolean {
  return [400, 401, 403].includes(statusOf(error)) || !(error instanceof Object && "$metadata" in error);
}
