/**
 * Replicas of Redis that come and go. Beside each, a client appends numbers to one text, one after the other. What the replica makes of
 * its file and of the effects must have each number once, and none without all that were acknowledged before it.
 */

import { RespRequestParser } from "../../execution/resp/resp-request-parser.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { stringText } from "../../storage/rdb/rdb-encoding.ts";
import { RdbReader } from "../../storage/rdb/rdb-reader.ts";
import type { Feed } from "../../streams/changes/redis-feed/feed.ts";
import type { FleetLife } from "../machine.ts";
import { ENTRY } from "../virtual-process.ts";
import { answered } from "./asking-clients.ts";
import { drawLife, type Fault, isUp } from "./fault.ts";
import { numbersIn } from "./list-steps.ts";

const APPENDS = { min: 20, max: 400 };
/** So many come before the replica does. */
const EARLY_APPENDS = 3;
const TIMEOUT_MS = 2_000;
const REPLICAS_MAX = 12;
/** What begins a string in the file. */
const STRING = "\0";

export class FeedBooks {
  replicas = 0;
  /** By key. */
  readonly #wrong = new Map<string, string>();
  readonly #evicted = new Set<string>();

  get wrong(): string | null {
    for (const [key, text] of this.#wrong) if (!this.#evicted.has(key)) return text;
    return null;
  }

  evicted(key: string): void {
    this.#evicted.add(key);
  }

  async play(life: FleetLife, appends: number): Promise<void> {
    const { router, feeds } = life.node;
    const replica = ++this.replicas;
    const key = `fed${replica}`;
    const acknowledged: number[] = [];
    let feed: Feed | null = null;
    for (let number = 1; number <= appends; number++) {
      const command = { type: "append", key, value: `${number} ` } as const;
      const length = await answered((sink) => router.write(router.shardOf(key), command, TIMEOUT_MS, sink));
      if (typeof length === "number") acknowledged.push(number);
      // Else the node has no shards to ask.
      else if (length === "refused") break;
      if (number !== EARLY_APPENDS) continue;
      feed = openFeed(() => feeds.open({ content: "both", onFailed: () => {} }));
      if (feed === null) break;
      void this.#follow(feed, key, acknowledged);
    }
    feed?.close();
  }

  async #follow(feed: Feed, key: string, acknowledged: readonly number[]): Promise<void> {
    const newest = acknowledged.at(-1) ?? 0;
    let file = "";
    for await (const piece of feed.file()) file += piece;
    if (!feed.isOpen) return;
    const head = STRING + stringText(key);
    const at = file.indexOf(head);
    const told = new Set(at < 0 ? [] : numbersIn(new RdbReader(file.slice(at + head.length)).string()));
    const check = (upTo: number): void => {
      const missing = acknowledged.find((number) => number <= upTo && !told.has(number));
      if (missing !== undefined)
        this.#wrong.set(key, `a replica has ${upTo} of ${key}, and lacks ${missing}`);
    };
    check(newest);
    const take = ([, name, named, value = ""]: readonly string[]): void => {
      if (name !== "APPEND" || named !== key) return;
      const number = Number(value);
      if (told.has(number)) this.#wrong.set(key, `a replica is told ${number} of ${key} twice`);
      told.add(number);
      check(number);
    };
    const parser = new RespRequestParser(take);
    for await (const bytes of feed.effects()) parser.push(bytes);
  }
}

/** null if the node has enough of them, or is closing. */
function openFeed(open: () => Feed): Feed | null {
  try {
    return open();
  } catch (error) {
    if (error instanceof CremaError) return null;
    throw error;
  }
}

export function feedFaults(books: FeedBooks): readonly Fault[] {
  const fault: Fault = {
    kind: "feeds",
    inject(tools) {
      const fits = (each: FleetLife): boolean =>
        isUp(each) && !tools.fleet.isStray(each) && each.node.control.isListed;
      const life = drawLife(tools, fits);
      if (life === null || books.replicas >= REPLICAS_MAX) return null;
      const appends = tools.random.nextBetween(APPENDS.min, APPENDS.max);
      life.process.enter(ENTRY.client, appends, () => void books.play(life, appends));
      return `a replica of Redis follows ${appends} writes through ${life.name}`;
    },
  };
  return [fault];
}
