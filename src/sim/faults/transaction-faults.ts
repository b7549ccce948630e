/**
 * Clients that run transactions over keys of any shards, many at once, and books of what they were told. Accounts only pass on what others have,
 * so whoever reads all of them at one moment finds nothing in sum. Lists tell in which order everything happened.
 */
import { nameIn } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type {
  KeysQuestion,
  ReplySink,
  TransactionCondition,
  TransactionStep,
} from "../../storage/shard/shard-api.ts";
import type { FleetLife } from "../machine.ts";
import { findAnomaly, type ListTransaction } from "../serializability/check-lists.ts";
import { ENTRY } from "../virtual-process.ts";
import { drawDurationMs, drawLife, type Fault, type FaultTools, isUp } from "./fault.ts";
import { append, get, numbersIn } from "./list-steps.ts";
import { SwapBooks } from "./swap-books.ts";

/** Half of them have the same keys as others in another database. */
const ACCOUNTS = [0, 1].flatMap((database) => ["t1", "t2", "t3", "t4"].map((key) => nameIn(database, key)));
const LISTS = ["s1", "s2", "s3", "s4"];
/** Nobody writes it. */
const ABSENT = "t0";
const CLIENTS_MAX = 8;
const TRANSACTIONS_MAX = 150;
const THINK_MS = 5;
const TIMEOUT_MS = { min: 300, max: 4_000 };
const RECKONING_TIMEOUT_MS = 10_000;

type Work = (life: FleetLife) => Promise<void>;

export class TransactionBooks {
  /** By the number of a transaction. One that was refused is taken out. */
  readonly #lists = new Map<number, ListTransaction>();
  readonly #nowMs: () => number;
  readonly #swaps: SwapBooks;
  #numbers = 0;
  #audits = 0;
  #wrong: string | null = null;
  #isVoid = false;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#swaps = new SwapBooks(nowMs);
  }

  /** A leader has chosen `key` for removal: what was told of it proves nothing any more. */
  evicted(key: string): void {
    if (ACCOUNTS.includes(key) || LISTS.includes(key) || this.#swaps.concerns(key)) this.#isVoid = true;
  }

  draw(random: Random): Work {
    const timeoutMs = random.nextBetween(TIMEOUT_MS.min, TIMEOUT_MS.max);
    const dice = random.nextBelow(12);
    if (dice >= 10) return this.#swaps.draw(random, timeoutMs);
    if (dice < 3) return this.#transfer(random, timeoutMs);
    if (dice === 3) return (life) => this.#audit(life, timeoutMs);
    const lists = random.shuffle([...LISTS]);
    if (dice < 7) return (life) => this.#readEach(life, lists.slice(0, 3), timeoutMs);
    const appends = lists.slice(0, random.nextBetween(1, 3));
    const reads = lists.slice(0, appends.length + random.nextBelow(2));
    return (life) => this.#write(life, appends, reads, dice === 9, timeoutMs);
  }

  /** Reads everything back through `life`; what is wrong, or null. */
  async reckon(life: FleetLife): Promise<string | null> {
    await this.#audit(life, RECKONING_TIMEOUT_MS);
    await this.#write(life, [], LISTS, false, RECKONING_TIMEOUT_MS);
    const swaps = await this.#swaps.reckon(life, RECKONING_TIMEOUT_MS);
    if (this.#isVoid) return null;
    return this.#wrong ?? findAnomaly([...this.#lists.values()]) ?? swaps;
  }

  /** From one account to one or two others. */
  #transfer(random: Random, timeoutMs: number): Work {
    const [from = "", ...to] = random.shuffle([...ACCOUNTS]).slice(0, random.nextBetween(2, 3));
    const amount = random.nextBetween(1, 100);
    return async (life) => {
      const steps = [
        increment(life, from, -amount * to.length),
        ...to.map((account) => increment(life, account, amount)),
      ];
      await this.#ask(life, steps, [], timeoutMs);
    };
  }

  /** In a transaction, or as MGET does it, in turn. */
  async #audit(life: FleetLife, timeoutMs: number): Promise<void> {
    const isRead = ++this.#audits % 2 === 0;
    const { router } = life.node;
    const balances = isRead
      ? await asked((sink) => router.readAcrossShards(questionsFor(life, ACCOUNTS), timeoutMs, sink))
      : await this.#ask(
          life,
          ACCOUNTS.map((account) => get(life, account)),
          [],
          timeoutMs,
        );
    if (!Array.isArray(balances)) return;
    const sum = (balances.flat() as readonly Reply[]).reduce<number>(
      (total, each) => total + Number(each ?? 0),
      0,
    );
    if (sum !== 0 && !this.#isVoid)
      this.#wrong ??= `all accounts at one moment had ${sum}: ${balances.join(" ")}`;
  }

  /** One list after the other, as any program reads: what one of them shows the next ones must not contradict. */
  async #readEach(life: FleetLife, lists: readonly string[], timeoutMs: number): Promise<void> {
    for (const key of lists) {
      const invokedAtMs = this.#nowMs();
      const text = await life.node.cache.consistentGet(key, { timeoutMs }).catch(unanswered);
      if (text === undefined) return;
      const id = ++this.#numbers;
      const reads = new Map([[key, numbersIn(text)]]);
      this.#lists.set(id, { id, appends: [], reads, invokedAtMs, returnedAtMs: this.#nowMs() });
    }
  }

  /** Appends a number of its own to `appends` and reads `reads`; `fails`: under a condition that never holds. */
  async #write(
    life: FleetLife,
    appends: readonly string[],
    reads: readonly string[],
    fails: boolean,
    timeoutMs: number,
  ): Promise<void> {
    const id = ++this.#numbers;
    const asked = { id, appends, reads: null, invokedAtMs: this.#nowMs(), returnedAtMs: Infinity };
    this.#lists.set(id, asked);
    const condition = { shard: life.node.router.shardOf(ABSENT), key: ABSENT, version: fails ? 7 : 0 };
    const steps = [...appends.map((key) => append(life, key, id)), ...reads.map((key) => get(life, key))];
    const replies = await this.#ask(life, steps, id % 2 === 0 && !fails ? [] : [condition], timeoutMs);
    if (replies === "unknown") return;
    if (!Array.isArray(replies)) {
      this.#lists.delete(id);
      if (replies === null && !fails) this.#wrong ??= `a condition that holds was refused to ${id}`;
      return;
    }
    const seen = replies.slice(appends.length).map((text) => numbersIn(text));
    this.#lists.set(id, {
      ...asked,
      reads: new Map(reads.map((key, at) => [key, seen[at] ?? []])),
      returnedAtMs: this.#nowMs(),
    });
  }

  /** Its replies; null: a condition did not hold; "refused", or "unknown" when nobody can say. */
  async #ask(
    { node: { router } }: FleetLife,
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
  ): Promise<Reply | "refused" | "unknown"> {
    return asked((sink) => router.transact(steps, conditions, timeoutMs, sink));
  }
}

async function asked(ask: (sink: ReplySink) => void): Promise<Reply | "refused" | "unknown"> {
  try {
    return await new Promise<Reply>((resolve, reject) => ask({ reply: resolve, fail: reject }));
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    return error.ambiguous ? "unknown" : "refused";
  }
}

/** One for each shard. */
function questionsFor({ node: { router } }: FleetLife, keys: readonly string[]): readonly KeysQuestion[] {
  const shards = new Set(keys.map((key) => router.shardOf(key)));
  return [...shards].map((shard) => ({
    shard,
    query: { type: "get-many", keys: keys.filter((key) => router.shardOf(key) === shard) },
  }));
}

export function transactionFaults(books: TransactionBooks): readonly Fault[] {
  return [
    {
      kind: "transactions",
      inject(tools) {
        const { fleet } = tools;
        const life = drawLife(
          tools,
          (each) => isUp(each) && !fleet.isStray(each) && each.node.control.isListed,
        );
        if (life === null) return null;
        const clients = tools.random.nextBetween(1, CLIENTS_MAX);
        for (let client = 0; client < clients; client++)
          askNext(tools, life, books, tools.random.nextBetween(1, TRANSACTIONS_MAX));
        return `${clients} clients of ${life.name} run transactions`;
      },
    },
  ];
}

/** One client asks `left` times, and thinks in between. When its node dies it never asks again. */
function askNext(tools: FaultTools, life: FleetLife, books: TransactionBooks, left: number): void {
  if (left === 0) return;
  const work = books.draw(tools.random);
  const next = (): void => askNext(tools, life, books, left - 1);
  tools.later(drawDurationMs(tools.random, THINK_MS, THINK_MS * 8), () =>
    life.process.enter(ENTRY.client, left, () => void work(life).then(next)),
  );
}

function increment({ node: { router } }: FleetLife, key: string, by: number): TransactionStep {
  return { shard: router.shardOf(key), command: { type: "increment", key, by }, query: null };
}

function unanswered(error: unknown): undefined {
  if (!(error instanceof CremaError)) throw error;
}
