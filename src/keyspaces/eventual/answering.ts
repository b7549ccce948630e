/** Answers what other replicas ask. */

import type { NodeId } from "../../foundation/base/ids.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { TIME_ZERO } from "../crdt/hybrid-clock.ts";
import { branchOf, recordDigest } from "../crdt/range-digests.ts";
import type { Collection } from "./collection.ts";
import type { Exchanges } from "./exchanges.ts";
import { ASK_TAKE } from "./offers.ts";
import {
  ASK_BRANCHES,
  ASK_KEEP,
  ASK_LEAVES,
  ASK_READ,
  ASK_RECORD,
  ASK_RECORDS,
  ASK_STAMPS,
  ASK_SURVEY,
  ASK_TWIGS,
  DIGEST_LIST,
  digestNumber,
  isAmong,
  type NamedLeaf,
  NO_DIGESTS,
  type Survey,
} from "./questions.ts";
import type { Receiving } from "./receiving.ts";
import { RecordWriter } from "./record-codec.ts";
import type { Replica } from "./replica.ts";
import { recordsOf } from "./replica.ts";

/** Records in one answer, unless it is a single larger one. */
const ANSWER_BYTES_AIM = 256 * 1024;

export interface AnsweringSurroundings {
  readonly clock: Clock;
  readonly replica: Replica;
  readonly receiving: Receiving;
  /** `from` compares itself with this replica, and has all that was written anywhere before `hasAllMs`. */
  surveyed(from: NodeId, hasAllMs: number): Survey;
}

/** Registers the handlers of all requests between replicas. */
export function serveReplica(
  exchanges: Exchanges,
  { clock, replica, receiving, surveyed }: AnsweringSurroundings,
): void {
  const refreshed = (id: string): Collection | undefined => {
    const collection = replica.collections.get(id);
    if (collection !== undefined) receiving.refresh(collection);
    return collection;
  };

  exchanges.handle(ASK_KEEP, (records) => receiving.confirm(receiving.hear(records)));
  exchanges.handle(ASK_TAKE, (offer) => receiving.take(offer));
  exchanges.handle(ASK_SURVEY, ({ hasAllMs, clockMs }, from) => {
    replica.checkFloor(clockMs);
    return surveyed(from, hasAllMs);
  });
  exchanges.handle(ASK_READ, ([id, group]) => {
    const collection = refreshed(id);
    return collection === undefined ? [] : recordsOf(collection, collection.keysOfGroup(group));
  });
  exchanges.handle(ASK_RECORD, ([id, key]) => {
    const record = refreshed(id)?.map.get(key);
    return record === undefined ? [] : [{ id, key, record }];
  });
  exchanges.handle(ASK_STAMPS, ([id, groups]) => {
    const collection = refreshed(id);
    return {
      clockMs: replica.clock.read(clock.wallMs()),
      horizonMs: Math.max(replica.floorMs, collection?.horizonMs(0) ?? 0),
      latest: collection?.latest ?? TIME_ZERO,
      groups: groups.map((group) => ({
        stamp: collection?.isGrouped === false ? (collection.map.get(group)?.stamp ?? null) : null,
        isWhole: collection?.isWhole(branchOf(group)) ?? false,
      })),
    };
  });
  exchanges.handle(ASK_BRANCHES, refreshed);
  exchanges.handle(ASK_LEAVES, ([id, branches]) => {
    const digests = refreshed(id)?.digests ?? NO_DIGESTS;
    return branches.map((branch) => digests.leavesOf(branch));
  });
  exchanges.handle(ASK_TWIGS, ([id, leaves]) => {
    const { digests = NO_DIGESTS, map } = refreshed(id) ?? {};
    return leaves.map((leaf) => digests.twigsOf(leaf, (key) => map?.get(key)));
  });
  exchanges.handle(ASK_RECORDS, ([id, wanted]) => {
    const collection = refreshed(id);
    return (answer) => writeLeafAnswers(answer, wanted, collection, clock.wallMs());
  });
}

/** About as many leaves as the answer has room for. */
function writeLeafAnswers(
  answer: ByteWriter,
  [untilMs, leaves]: readonly [number, readonly NamedLeaf[]],
  collection: Collection | undefined,
  wallMs: number,
): void {
  const start = answer.length;
  const isFull = (): boolean => answer.length - start >= ANSWER_BYTES_AIM;
  const records = new RecordWriter(answer);
  for (const { leaf, twigs, digests } of leaves) {
    if (isFull()) break;
    const unknown = new Map(digests.map((digest) => [digestNumber(digest), digest]));
    answer.bool(true);
    let isComplete = true;
    /** Something newer than what was named may be on its way: nobody must take that for deleted. */
    let isWaiting = false;
    for (const key of collection?.digests.keysOf(leaf) ?? []) {
      if (!isAmong(twigs, key)) continue;
      const record = collection?.map.get(key);
      if (record === undefined || unknown.delete(digestNumber(recordDigest(key, record)))) continue;
      // Of a clock that is ahead everything is later, so that is no sign of being on its way.
      if (record.stamp.ms > untilMs && record.stamp.ms <= wallMs) {
        isWaiting = true;
        continue;
      }
      isComplete = !isFull();
      if (!isComplete) break;
      answer.bool(true);
      records.write(collection?.id ?? "", key, record);
    }
    answer.bool(false);
    answer.bool(isComplete);
    if (isComplete) DIGEST_LIST.write(answer, isWaiting ? [] : [...unknown.values()]);
  }
  answer.bool(false);
}
