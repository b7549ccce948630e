/**
 * Two databases that change their places all the time, while others write and read lists in both. A list of its own tells how often they did: whoever reads it
 * at the same moment knows which content he had before him. So the lists are judged by the content that they belong to, wherever that was, like all others:
 * a shard that did not follow, or followed twice, shows what another content has.
 */
import { nameIn } from "../../foundation/base/databases.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { TransactionStep } from "../../storage/shard/shard-api.ts";
import type { FleetLife } from "../machine.ts";
import { findAnomaly, type ListTransaction } from "../serializability/check-lists.ts";
import { answered, type Work } from "./asking-clients.ts";
import { append, get, numbersIn } from "./list-steps.ts";

/** Nobody else has keys there. */
const DATABASES = [2, 3] as const;
const KEYS = ["d1", "d2", "d3", "d4"];
/** In database 0: the numbers of all transactions that changed the places. */
const SWAPS = "d0";

interface Place {
  readonly database: number;
  readonly key: string;
}

const PLACES: readonly Place[] = DATABASES.flatMap((database) => KEYS.map((key) => ({ database, key })));

export class SwapBooks {
  /** By the number of a transaction. One that was refused is taken out. */
  readonly #lists = new Map<number, ListTransaction>();
  readonly #nowMs: () => number;
  #numbers = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  concerns(name: string): boolean {
    return name === SWAPS || PLACES.some(({ database, key }) => nameIn(database, key) === name);
  }

  draw(random: Random, timeoutMs: number): Work {
    if (random.nextBelow(3) === 0) return (life) => this.#swap(life, timeoutMs);
    const places = random.shuffle([...PLACES]);
    const appends = places.slice(0, random.nextBetween(1, 3));
    const reads = places.slice(0, appends.length + random.nextBelow(3));
    return (life) => this.#use(life, appends, reads, timeoutMs);
  }

  /** Reads everything back through `life`; what is wrong, or null. */
  async reckon(life: FleetLife, timeoutMs: number): Promise<string | null> {
    await this.#use(life, [], PLACES, timeoutMs);
    return findAnomaly([...this.#lists.values()]);
  }

  /** As SWAPDB does it. */
  async #swap(life: FleetLife, timeoutMs: number): Promise<void> {
    const [first, second] = DATABASES;
    const command = { type: "swap-databases", first, second } as const;
    const swaps = life.node.router.shardMap.ids.map((shard) => ({ shard, command, query: null }));
    const steps = (id: number): readonly TransactionStep[] => [
      append(life, SWAPS, id),
      get(life, SWAPS),
      ...swaps,
    ];
    await this.#ask(life, [SWAPS], timeoutMs, steps, ([, swapped = null]) => ({
      appends: [SWAPS],
      reads: new Map([[SWAPS, numbersIn(swapped)]]),
    }));
  }

  /** Appends its number to the lists at `appends`, and reads those at `reads`. */
  async #use(
    life: FleetLife,
    appends: readonly Place[],
    reads: readonly Place[],
    timeoutMs: number,
  ): Promise<void> {
    const name = ({ database, key }: Place): string => nameIn(database, key);
    const anywhere = appends.flatMap(({ key }) => DATABASES.map((content) => listOf(content, key)));
    const steps = (id: number): readonly TransactionStep[] => [
      get(life, SWAPS),
      ...appends.map((place) => append(life, name(place), id)),
      ...reads.map((place) => get(life, name(place))),
    ];
    await this.#ask(life, anywhere, timeoutMs, steps, ([swapped = null, ...replies]) => {
      const swaps = numbersIn(swapped);
      const contentAt = ({ database, key }: Place): string =>
        listOf(swaps.length % 2 === 0 ? database : other(database), key);
      const seen = replies.slice(appends.length).map((text) => numbersIn(text));
      const lists = reads.map((place, at) => [contentAt(place), seen[at] ?? []] as const);
      return { appends: appends.map(contentAt), reads: new Map([[SWAPS, swaps], ...lists]) };
    });
  }

  /** `appends`: the lists that may have changed, unless the replies say more. */
  async #ask(
    life: FleetLife,
    appends: readonly string[],
    timeoutMs: number,
    steps: (id: number) => readonly TransactionStep[],
    known: (replies: readonly Reply[]) => Pick<ListTransaction, "appends" | "reads">,
  ): Promise<void> {
    const id = ++this.#numbers;
    const asked = { id, appends, reads: null, invokedAtMs: this.#nowMs(), returnedAtMs: Infinity };
    this.#lists.set(id, asked);
    const replies = await answered((sink) => life.node.router.transact(steps(id), [], timeoutMs, sink));
    if (Array.isArray(replies))
      this.#lists.set(id, { ...asked, ...known(replies), returnedAtMs: this.#nowMs() });
    else if (replies !== "unknown") this.#lists.delete(id);
  }
}

/** A list of the content that `database` had at first. */
function listOf(database: number, key: string): string {
  return `${key} of the first ${database}`;
}

function other(database: number): number {
  return DATABASES[0] + DATABASES[1] - database;
}
