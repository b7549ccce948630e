/** Reads all eventual keyspaces for a backup. A member without data knows neither their names nor their owners, so it reads through a member with data. */

import { holdersIn } from "../../fleet/cluster/holders.ts";
import type { Member } from "../../fleet/member/member.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { KINDS, SETTINGS_ID } from "../../keyspaces/eventual/collection.ts";
import type { Eventual } from "../../keyspaces/eventual/eventual.ts";
import { defineQuery } from "../../network/transport/call.ts";
import { decodeItem, encodeItem, eventualItems, type HistoryItem } from "./history/history-item.ts";

const IDS = defineQuery("node.eventual-ids", {
  response: wire.strings,
  timeoutMs: 30_000,
});
/** Takes a collection and a position, and returns an {@link ItemPage}. */
const PAGE = defineQuery("node.eventual-page", {
  request: wire.tuple(wire.string, wire.natural),
  response: wire.tuple(
    wire.list(wire.mapped(wire.bytes, decodeItem, encodeItem)),
    wire.nullable(wire.natural),
  ),
  isTransfer: true,
  timeoutMs: 30_000,
});

export interface EventualPagesNode extends Member {
  readonly eventual: Eventual;
  holdsKeyspaces(): boolean;
}

type ItemPage = readonly [items: readonly HistoryItem[], next: number | null];

/** Yields all records of all eventual keyspaces, also those that only other members hold. */
export async function* readEventual(node: EventualPagesNode): AsyncGenerator<HistoryItem> {
  const source = node.holdsKeyspaces() ? localSource(node.eventual) : remoteSource(node);
  for (const id of await source.ids()) {
    for (let from: number | null = 0; from !== null;) {
      const [items, next]: ItemPage = await source.page(id, from);
      yield* items;
      from = next;
    }
  }
}

/** Registers the calls through which members without data read the eventual keyspaces. */
export function serveEventualPages({ calls, eventual }: Pick<EventualPagesNode, "calls" | "eventual">): void {
  const source = localSource(eventual);
  calls.handle(IDS, () => source.ids());
  calls.handle(PAGE, ([id, from]) => source.page(id, from));
}

interface PageSource {
  ids(): Promise<readonly string[]>;
  page(id: string, from: number): Promise<ItemPage>;
}

function localSource(eventual: Eventual): PageSource {
  return {
    async ids() {
      await eventual.repair();
      const { collections } = eventual.replica;
      const ids = new Set(collections.keys());
      for (const [name] of collections.get(SETTINGS_ID)?.map.records() ?? [])
        for (const kind of [KINDS.values, KINDS.counters, KINDS.sets]) ids.add(kind + name);
      return [...ids];
    },
    async page(id, from) {
      const { records, next } = await eventual.page(id, from);
      return [[...eventualItems(records)], next];
    },
  };
}

function remoteSource({ calls, control, gossip }: EventualPagesNode): PageSource {
  const holder = holdersIn(control.map).find(
    ({ nodeId }) => gossip.member(nodeId)?.state === "alive",
  )?.nodeId;
  if (holder === undefined)
    throw new CremaError("CREMA_UNREACHABLE", "no member that holds data is reachable", { retryable: true });
  return {
    ids: () => calls.call(holder, IDS, null),
    page: (id, from) => calls.call(holder, PAGE, [id, from]),
  };
}
