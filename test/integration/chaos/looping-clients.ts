/** Redis connections that each repeat one piece of work, and move to the next node when they lose theirs. */
import { setTimeout as delay } from "node:timers/promises";
import { onTestFinished } from "vitest";
import { ConnectionLost, RespClient } from "../../support/resp-client.ts";

const RECONNECT_PAUSE_MS = 50;

export class LoopingClients {
  readonly #addresses: () => readonly string[];
  readonly #login: readonly string[];
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;

  /** Call inside a test. `login` has the arguments of AUTH. */
  constructor(addresses: () => readonly string[], login: readonly string[] = []) {
    this.#addresses = addresses;
    this.#login = login;
    onTestFinished(() => {
      this.#isStopped = true;
    });
  }

  add(pauseMs: number, work: (client: RespClient) => Promise<void>): void {
    this.#loops.push(this.#loop(this.#loops.length, pauseMs, work));
  }

  /** Resolves when the requests in flight have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #loop(first: number, pauseMs: number, work: (client: RespClient) => Promise<void>): Promise<void> {
    for (let turn = first; !this.#isStopped; turn++) {
      const addresses = this.#addresses();
      const address = addresses[turn % addresses.length];
      if (address !== undefined) await this.#repeatAt(address, pauseMs, work);
      await delay(RECONNECT_PAUSE_MS);
    }
  }

  async #repeatAt(
    address: string,
    pauseMs: number,
    work: (client: RespClient) => Promise<void>,
  ): Promise<void> {
    const client = new RespClient(address);
    try {
      if (this.#login.length > 0) await client.ask("AUTH", ...this.#login);
      while (!this.#isStopped) {
        await work(client);
        await delay(pauseMs);
      }
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
    } finally {
      client.close();
    }
  }
}
