/** Reads all eventual keyspaces for a backup. A member without data knows neither their names nor their owners, so it reads through a member with data. */

import { holdersIn } from "../../fleet/cluster/holders.ts";
import type { Member } from "../../fleet/member/member.ts";
import { SINCE } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { KINDS, SETTINGS_ID } from "../../keyspaces/eventual/collection.ts";
import type { Eventual } from "../../keyspaces/eventual/eventual.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { decodeItem, encodeItem, eventualItems, type HistoryItem } from "./history/history-item.ts";

const METHOD_IDS = "node.eventual-ids";
/** This call takes a collection and a position. The result is the encoded items, and the next position or null. */
const METHOD_PAGE = "node.eventual-page";
const CALL = Object.freeze({ timeoutMs: 30_000, needs: SINCE.membersWithoutData });

export interface EventualPagesNode extends Member {
  readonly eventual: Eventual;
  readonly calls: Rpc;
  holdsKeyspaces(): boolean;
}

type ItemPage = readonly [items: readonly HistoryItem[], next: number | null];

/** Yields all records of all eventual keyspaces, also those that only other members hold. */
export async function* readEventual(node: EventualPagesNode): AsyncGenerator<HistoryItem> {
  const source = node.holdsKeyspaces() ? localSource(node.eventual) : remoteSource(node);
  for (const id of await source.ids()) {
    for (let from: number | null = 0; from !== null; ) {
      const [items, next]: ItemPage = await source.page(id, from);
      yield* items;
      from = next;
    }
  }
}

/** Registers the calls through which members without data read the eventual keyspaces. */
export function serveEventualPages({ calls, eventual }: Pick<EventualPagesNode, "calls" | "eventual">): void {
  const source = localSource(eventual);
  calls.handle(METHOD_IDS, () => source.ids());
  calls.handle(METHOD_PAGE, async (params) => {
    const [id, from] = Array.isArray(params) ? params : [];
    if (typeof id !== "string" || !Number.isInteger(from) || from < 0)
      throw new WireError("malformed request for eventual records", 0);
    const [items, next] = await source.page(id, from);
    return [items.map(encodeItem), next];
  });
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
    ids: async () => (await calls.call(holder, METHOD_IDS, null, CALL)) as readonly string[],
    async page(id, from) {
      const [items, next] = (await calls.call(holder, METHOD_PAGE, [id, from], CALL)) as [
        Uint8Array[],
        number | null,
      ];
      return [items.map((item) => decodeItem(item)), next];
    },
  };
}
