/**
 * Eventual records are not in the change stream, and the writer of the backup may not hold them. So for a member's final backup, the
 * writer reads that member's copy of every collection that differs from its own.
 */
import { SINCE } from "../../foundation/base/cluster-version.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { isNewer } from "../../keyspaces/crdt/lww-map.ts";
import { LEAVES } from "../../keyspaces/crdt/range-digests.ts";
import type { KeyedRecord, Replica } from "../../keyspaces/eventual/replica.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { decodeItem, encodeItem, eventualItems } from "./history/history-item.ts";

/** The result lists the id and the root digest of each collection. */
const METHOD_COLLECTIONS = "node.backup-collections";
/** Takes a collection and a {@link Cursor}. The result is an item and the next cursor, or null at the end. */
const METHOD_RECORDS = "node.backup-records";
const CALL = Object.freeze({ timeoutMs: 5_000, needs: SINCE.backupClaims });

/** A leaf of the digest tree, and the last of its keys that was sent. */
type Cursor = readonly [leaf: number, afterKey: string | null];

export class MemberRecords {
  readonly #replica: Replica;
  readonly #calls: Rpc;

  constructor(replica: Replica, calls: Rpc) {
    this.#replica = replica;
    this.#calls = calls;
    calls.handle(METHOD_COLLECTIONS, () =>
      Array.from(replica.collections, ([id, { digests }]) => [id, digests.root.join()]),
    );
    calls.handle(METHOD_RECORDS, (params) => {
      const [id, leaf, afterKey] = Array.isArray(params) ? params : [];
      if (typeof id !== "string" || !Number.isInteger(leaf) || leaf < 0)
        throw new WireError("malformed request for eventual records", 0);
      return this.#page(id, [leaf, typeof afterKey === "string" ? afterKey : null]);
    });
  }

  /** The records of `member` that are newer than this node's. */
  async *of(member: NodeId): AsyncGenerator<KeyedRecord> {
    const roots = (await this.#calls.call(member, METHOD_COLLECTIONS, null, CALL)) as [string, string][];
    for (const [id, root] of roots) {
      const own = this.#replica.collections.get(id);
      if (own?.digests.root.join() === root) continue;
      for (let cursor: Cursor = [0, null]; ; ) {
        const page: unknown = await this.#calls.call(member, METHOD_RECORDS, [id, ...cursor], CALL);
        if (!Array.isArray(page)) break;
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
