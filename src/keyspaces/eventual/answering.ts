/** Answers what other replicas ask, and takes what they tell. */

import { SINCE } from "../../foundation/base/cluster-version.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { TIME_ZERO } from "../crdt/hybrid-clock.ts";
import { branchOf, type Digest, FANOUT, LEAVES, recordDigest } from "../crdt/range-digests.ts";
import type { Stamp } from "../crdt/stamp.ts";
import type { Collection } from "./collection.ts";
import type { DeferredAnswer, Responder } from "./exchanges.ts";
import { answerLacking } from "./legacy/lacking-records.ts";
import { readOffer } from "./offers.ts";
import {
  ASK_BRANCHES,
  ASK_KEEP,
  ASK_LACKING,
  ASK_LEAVES,
  ASK_READ,
  ASK_RECORDS,
  ASK_STAMPS,
  ASK_SURVEY,
  ASK_TAKE,
  ASK_TWIGS,
  ASK_WRITE,
  digestNumber,
  type HeldStamps,
  isAmong,
  NO_DIGESTS,
  type ReplicaTimes,
  readAskedGroups,
  readBranch,
  readDigest,
  readDigestList,
  readLeaf,
  type Survey,
  writeBranches,
  writeDigest,
  writeDigests,
  writeHeldStamps,
  writeReport,
  writeSurvey,
} from "./questions.ts";
import type { Receiving } from "./receiving.ts";
import { ID_BYTES_MAX, RecordWriter } from "./record-codec.ts";
import type { Replica } from "./replica.ts";

/** Records in one answer, unless it is a single larger one. */
const ANSWER_BYTES_AIM = 256 * 1024;

export interface AnsweringSurroundings {
  readonly clock: Clock;
  readonly replica: Replica;
  readonly receiving: Receiving;
  /** `from` compares itself with this replica, and has all that was written anywhere before `hasAllMs`. */
  surveyed(from: NodeId, hasAllMs: number): Survey;
}

export class Answering implements Responder {
  readonly #node: AnsweringSurroundings;

  constructor(node: AnsweringSurroundings) {
    this.#node = node;
  }

  hear(news: ByteReader): void {
    this.#node.receiving.hear(news);
  }

  answer(from: NodeId, question: ByteReader, answer: ByteWriter, speaks: number): DeferredAnswer | null {
    const { receiving, replica } = this.#node;
    const kind = question.u8();
    if (kind === ASK_KEEP) return receiving.confirm(receiving.hear(question), answer, () => {});
    if (kind === ASK_TAKE) return receiving.take(readOffer(question));
    if (kind === ASK_SURVEY) {
      const hasAllMs = question.varint();
      if (question.remaining > 0) replica.checkFloor(question.varint());
      const whole = this.#node.surveyed(from, hasAllMs);
      const survey = speaks < SINCE.stampInquiries ? { ...whole, latest: new Map() } : whole;
      writeSurvey(answer, speaks < SINCE.eventualConfirmations ? { ...survey, syncedMs: null } : survey);
      return null;
    }
    const id = question.latin1(ID_BYTES_MAX);
    if (kind === ASK_WRITE) return this.#mergeAndReport(replica.collection(id), question, answer);
    if (kind === ASK_LACKING) {
      const branch = readBranch(question);
      const digests = readDigestList(question);
      return answerLacking(receiving, replica.collection(id), branch, digests);
    }
    const collection = replica.collections.get(id);
    if (collection !== undefined) receiving.refresh(collection);
    switch (kind) {
      case ASK_READ:
        writeGroup(answer, collection, question.latin1(KEY_BYTES_MAX));
        break;
      case ASK_STAMPS:
        writeHeldStamps(answer, this.#heldStamps(collection, readAskedGroups(question)));
        break;
      case ASK_BRANCHES:
        writeBranches(answer, collection);
        break;
      case ASK_LEAVES:
        for (let left = question.count(1, FANOUT); left > 0; left--)
          writeDigests(answer, (collection?.digests ?? NO_DIGESTS).leavesOf(readBranch(question)));
        break;
      case ASK_TWIGS:
        for (let left = question.count(1, LEAVES); left > 0; left--)
          writeDigests(
            answer,
            (collection?.digests ?? NO_DIGESTS).twigsOf(readLeaf(question), (key) =>
              collection?.map.get(key),
            ),
          );
        break;
      case ASK_RECORDS:
        writeLeafAnswers(answer, question, collection, this.#node.clock.wallMs());
        break;
      default:
        question.fail("unknown eventual keyspace request");
    }
    return null;
  }

  #mergeAndReport(collection: Collection, question: ByteReader, answer: ByteWriter): DeferredAnswer | null {
    const { receiving, replica } = this.#node;
    const conflicts = new Map<string, Stamp>();
    const ids = receiving.hear(question, ({ id, key }) => {
      const held = id === collection.id ? collection.map.get(key) : undefined;
      if (held !== undefined) conflicts.set(key, held.stamp);
    });
    const { clockMs, horizonMs, latest } = this.#timesOf(collection);
    const report = { clockMs, horizonMs, latest, writer: replica.clock.writer, conflicts };
    return receiving.confirm(ids, answer, (writer) => writeReport(writer, report));
  }

  #timesOf(collection: Collection | undefined): ReplicaTimes {
    const { replica, clock } = this.#node;
    return {
      clockMs: replica.clock.read(clock.wallMs()),
      horizonMs: Math.max(replica.floorMs, collection?.horizonMs(0) ?? 0),
      latest: collection?.latest ?? TIME_ZERO,
    };
  }

  #heldStamps(collection: Collection | undefined, groups: readonly string[]): HeldStamps {
    return {
      ...this.#timesOf(collection),
      groups: groups.map((group) => ({
        stamp: collection?.isGrouped === false ? (collection.map.get(group)?.stamp ?? null) : null,
        isWhole: collection?.isWhole(branchOf(group)) ?? false,
      })),
    };
  }
}

function writeGroup(answer: ByteWriter, collection: Collection | undefined, group: string): void {
  const records = new RecordWriter(answer);
  for (const key of collection?.keysOfGroup(group) ?? []) {
    const record = collection?.map.get(key);
    if (collection !== undefined && record !== undefined) records.write(collection.id, key, record);
  }
}

/** About as many leaves as the answer has room for. */
function writeLeafAnswers(
  answer: ByteWriter,
  question: ByteReader,
  collection: Collection | undefined,
  wallMs: number,
): void {
  const start = answer.length;
  const isFull = (): boolean => answer.length - start >= ANSWER_BYTES_AIM;
  const records = new RecordWriter(answer);
  const untilMs = question.varint();
  for (let left = question.count(4); left > 0 && !isFull(); left--) {
    const leaf = readLeaf(question);
    const twigs = question.u16();
    const unknown = new Map<number, Digest>();
    for (let named = question.count(8); named > 0; named--) {
      const digest = readDigest(question);
      unknown.set(digestNumber(digest), digest);
    }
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
    if (isComplete) {
      answer.varint(isWaiting ? 0 : unknown.size);
      for (const digest of isWaiting ? [] : unknown.values()) writeDigest(answer, digest);
    }
  }
  answer.bool(false);
}
