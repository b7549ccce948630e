/**
 * Eventual records are not in the change stream, and the writer of the backup may not hold them. So for a member's final backup, the
 * writer reads that member's copy of every collection that differs from its own.
 */

import type { Address } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { isNewer } from "../../keyspaces/crdt/lww-map.ts";
import { LEAVES } from "../../keyspaces/crdt/range-digests.ts";
import type { KeyedRecord, Replica } from "../../keyspaces/eventual/replica.ts";
import { defineQuery } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { decodeItem, encodeItem, eventualItems } from "./history/history-item.ts";

/** Returns the id and the root digest of each collection. */
const COLLECTIONS = defineQuery("node.backup-collections", {
  response: wire.list(wire.tuple(wire.string, wire.string)),
  timeoutMs: 5_000,
});
/** Takes a collection and a {@link Cursor}. Returns an item and the next cursor, or null at the end. */
const RECORDS = defineQuery("node.backup-records", {
  request: wire.tuple(wire.string, wire.natural, wire.nullable(wire.string)),
  response: wire.nullable(wire.tuple(wire.bytes, wire.tuple(wire.natural, wire.nullable(wire.string)))),
  isTransfer: true,
  timeoutMs: 5_000,
});

/** A leaf of the digest tree, and the last of its keys that was sent. */
type Cursor = readonly [leaf: number, afterKey: string | null];

export class MemberRecords {
  readonly #replica: Replica;
  readonly #calls: Rpc;

  constructor(replica: Replica, calls: Rpc) {
    this.#replica = replica;
    this.#calls = calls;
    calls.handle(COLLECTIONS, () =>
      Array.from(replica.collections, ([id, { digests }]) => [id, digests.root.join()] as const),
    );
    calls.handle(RECORDS, ([id, ...cursor]) => this.#page(id, cursor));
  }

  /** Yields the records of a member that are newer than this node's. `member` returns the target of the next call. */
  async *of(member: () => NodeId | Address): AsyncGenerator<KeyedRecord> {
    const roots = await this.#calls.call(member(), COLLECTIONS, null);
    for (const [id, root] of roots) {
      const own = this.#replica.collections.get(id);
      if (own?.digests.root.join() === root) continue;
      for (let cursor: Cursor = [0, null]; ;) {
        const page: wire.ValueOf<typeof RECORDS.response> = await this.#calls.call(member(), RECORDS, [
          id,
          ...cursor,
        ]);
        if (page === null) break;
        const item = decodeItem(page[0]);
        cursor = page[1];
        for (const keyed of item.type === "eventual" ? item.records : []) {
          const known = own?.map.get(keyed.key);
          if (known === undefined || isNewer(keyed.record, known)) yield keyed;
        }
      }
    }
  }

  #page(id: string, [firstLeaf, afterKey]: Cursor): readonly [Uint8Array, Cursor] | null {
    const collection = this.#replica.collections.get(id);
    let next: Cursor = [firstLeaf, afterKey];
    function* records(): Generator<KeyedRecord> {
      for (let leaf = firstLeaf; collection !== undefined && leaf < LEAVES; leaf++)
        for (const key of [...collection.digests.keysOf(leaf)].sort()) {
          const record = collection.map.get(key);
          if (record === undefined || (leaf === firstLeaf && afterKey !== null && key <= afterKey)) continue;
          next = [leaf, key];
          yield { id, key, record };
        }
    }
    const [item] = eventualItems(records());
    return item === undefined ? null : [encodeItem(item), next];
  }
}
