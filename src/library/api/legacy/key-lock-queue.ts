/**
 * The queue of a key-based lock: a sorted set of ticket keys. A ticket expires unless it is renewed, so a dead waiter does not block the
 * queue. The queue only decides whose turn it is; exclusion comes from the lease of the lock.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import type { TransactionStep } from "../../../storage/shard/shard-api.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "../data-source.ts";
import { Renewal } from "../locks/renewal.ts";
import { Lease } from "./lease.ts";

/** How long a dead waiter blocks those behind it. */
const TICKET_MS = 3_000;

export class WaitingLine {
  readonly #source: DataSource;
  readonly #key: string;
  /** The score of this waiter, which it keeps when its ticket is replaced. */
  #place = 0;
  #ticket: Lease | null = null;
  #renewal: Renewal | null = null;
  #isLost = false;

  private constructor(source: DataSource, key: string) {
    this.#source = source;
    this.#key = key;
  }

  /** Joins the end of the queue at `key`. */
  static async join(source: DataSource, key: string): Promise<WaitingLine> {
    const line = new WaitingLine(source, key);
    try {
      await line.#enter();
      return line;
    } catch (error) {
      await line.leave();
      throw error;
    }
  }

  /** Whether all earlier waiters are gone. */
  async isFirst(): Promise<boolean> {
    const { cache, router } = this.#source;
    const line = binaryFromText(this.#key);
    const query = { type: "call", args: ["ZRANGE", line, "0", "0"] } as const;
    for (;;) {
      const found = (await promisedReply((sink) =>
        cache.requests.read(router.shardOf(line), query, "linearizable", cache.requestTimeoutMs, sink),
      )) as readonly string[];
      const [first] = found.map(textFromBinary);
      if (first !== undefined && first === this.#ticket?.key) return true;
      // Other waiters remove a ticket that has expired, for example during a pause.
      if (first === undefined || this.#isLost) await this.#enter();
      else if (await cache.contains(first)) return false;
      else await this.#change("ZREM", first);
    }
  }

  /** Idempotent. If the shard cannot be reached, the ticket expires. */
  async leave(): Promise<void> {
    const ticket = this.#ticket;
    this.#ticket = null;
    this.#renewal?.end();
    if (ticket === null) return;
    try {
      await this.#change("ZREM", ticket.key);
      await ticket.release();
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
    }
  }

  /** Takes a new ticket, at the place of the former one if there was one. */
  async #enter(): Promise<void> {
    const { clock, router } = this.#source;
    await this.leave();
    while (this.#ticket === null) {
      const name = [0, 1, 2].map(() => router.randomU32().toString(36)).join("-");
      this.#ticket = await Lease.take(this.#source, `${this.#key}:${name}`, TICKET_MS);
    }
    this.#place ||= this.#ticket.token;
    this.#isLost = false;
    this.#renewal = new Renewal(clock, this.#ticket, TICKET_MS, () => {
      this.#isLost = true;
    });
    await this.#change("ZADD", String(this.#place), this.#ticket.key);
  }

  async #change(...[name, ...rest]: readonly [string, ...string[]]): Promise<void> {
    const { cache, router } = this.#source;
    const line = binaryFromText(this.#key);
    const args = [name, line, ...rest.map(binaryFromText)];
    const step: TransactionStep = {
      shard: router.shardOf(line),
      command: { type: "call", args },
      query: null,
    };
    await cache.transactionWith([], [step], {});
  }
}
