/** Sends the records of one branch to one peer, and reports what the peer has confirmed. Nothing is removed here. */
import { SINCE } from "../base/cluster-version.ts";
import type { NodeId } from "../base/ids.ts";
import { recordDigest } from "../crdt/range-digests.ts";
import type { ByteReader } from "../wire/byte-reader.ts";
import type { ByteWriter } from "../wire/byte-writer.ts";
import type { Collection } from "./collection.ts";
import { ANSWER_TIMEOUT_MS } from "./exchanges.ts";
import { type Custody, type Offer, type Receipt, readReceipt, writeOffer } from "./offers.ts";
import {
  ASK_BRANCHES,
  ASK_KEEP,
  ASK_LACKING,
  type BranchesAnswer,
  readBranches,
  writeDigestList,
} from "./questions.ts";
import { RecordWriter } from "./record-codec.ts";
import type { RepairParts } from "./repair-parts.ts";
import type { KeyedRecord } from "./replica.ts";

/** Records named in one question. */
const NAMED_MAX = 8_192;
/** Bytes of records in one message, unless it is a single larger record. */
const MESSAGE_BYTES_AIM = 256 * 1024;
/** How long a receipt may wait for the peer's disk. */
const DISK_TIMEOUT_MS = 30_000;
/** Branches in transit at a time. They share the writes of a slow disk, and together fit a link's buffer. */
const BRANCHES_AT_ONCE = 8;

export interface Delivered {
  /** `unknown`: the peer runs release 0.2.0, which answers before its disk has the records. `silent`: no answer. */
  readonly custody: Custody | "unknown" | "silent";
  /** Records that the peer did not take. */
  readonly declined: readonly KeyedRecord[];
  /** Records that have been replaced or deleted since. */
  readonly obsolete: readonly KeyedRecord[];
}

type Payload = Pick<Offer, "digests" | "records">;
type Reply = Omit<Receipt, "custody"> & Pick<Delivered, "custody">;
const SILENCE: Reply = Object.freeze({ custody: "silent", lacking: [], obsolete: [] });

export class Delivery {
  readonly #parts: RepairParts;
  readonly #isFarewell: boolean;

  /** `isFarewell`: this node is ending, and any peer may take its records. Otherwise only their owners do. */
  constructor(parts: RepairParts, isFarewell: boolean) {
    this.#parts = parts;
    this.#isFarewell = isFarewell;
  }

  /** Makes sure that `peer` holds `held`, which are records of `branch`. */
  async send(
    peer: NodeId,
    collection: Collection,
    branch: number,
    held: readonly KeyedRecord[],
  ): Promise<Delivered> {
    const declined: KeyedRecord[] = [];
    const obsolete: KeyedRecord[] = [];
    let custody: Delivered["custody"] = "disk";
    const offer = async (payload: Payload): Promise<Reply> => {
      const reply = await this.#offer(peer, collection, branch, payload);
      if (custody === "disk" || !isConfirmed(reply)) custody = reply.custody;
      return reply;
    };
    for (let from = 0; from < held.length; from += NAMED_MAX) {
      const part = held.slice(from, from + NAMED_MAX);
      const named = await offer({
        digests: part.map(({ key, record }) => recordDigest(key, record)),
        records: [],
      });
      if (!isConfirmed(named)) return { custody, declined, obsolete };
      for (const records of messagesOf(pick(part, named.lacking))) {
        const sent = await offer({ digests: [], records });
        if (!isConfirmed(sent)) return { custody, declined, obsolete };
        declined.push(...pick(records, sent.lacking));
        obsolete.push(...pick(records, sent.obsolete));
      }
    }
    return { custody, declined, obsolete };
  }

  /** Has `peer` confirm all that it holds of `collection` now. */
  confirmAll(peer: NodeId, collection: Collection): Promise<Pick<Delivered, "custody">> {
    return this.#offer(peer, collection, null, { digests: [], records: [] });
  }

  /** The branch digests of `peer`; null without an answer. */
  branchesOf(peer: NodeId, { id }: Collection): Promise<BranchesAnswer | null> {
    const ask = (question: ByteWriter): void => {
      question.u8(ASK_BRANCHES);
      question.latin1(id);
    };
    return this.#parts.exchanges.ask(peer, ask, readBranches);
  }

  async #offer(
    peer: NodeId,
    collection: Collection,
    branch: number | null,
    payload: Payload,
  ): Promise<Reply> {
    const { exchanges, replica } = this.#parts;
    const isLegacy = await exchanges.isLegacy(peer);
    if (isLegacy === null) return SILENCE;
    if (isLegacy) return this.#offerToLegacy(peer, collection, branch, payload);
    const { id, settings } = collection;
    const terms = { id, branch, isFarewell: this.#isFarewell, syncedMs: replica.syncedMs };
    const write = (question: ByteWriter): void =>
      writeOffer(question, { ...terms, ...payload, settings: replica.settingsOf(id) });
    const timeoutMs = settings.storage === "disk" ? DISK_TIMEOUT_MS : ANSWER_TIMEOUT_MS;
    const options = { timeoutMs, needs: SINCE.eventualConfirmations };
    return (await exchanges.ask(peer, write, readReceipt, options)) ?? SILENCE;
  }

  async #offerToLegacy(
    peer: NodeId,
    collection: Collection,
    branch: number | null,
    { digests, records }: Payload,
  ): Promise<Reply> {
    if (!this.#isFarewell && records.length === 0) {
      // Release 0.2.0 takes anything. Only a branch that it reports as whole is one that it owns and will not hand back.
      const theirs = await this.branchesOf(peer, collection);
      if (theirs === null) return SILENCE;
      if (theirs.isWhole[branch ?? 0] !== true) return { ...SILENCE, custody: "refused" };
    }
    const write = (question: ByteWriter): void => {
      if (records.length > 0) {
        question.u8(ASK_KEEP);
        const writer = new RecordWriter(question);
        for (const { id, key, record } of records) writer.write(id, key, record);
        return;
      }
      question.u8(ASK_LACKING);
      question.latin1(collection.id);
      question.varint(branch ?? 0);
      writeDigestList(question, digests);
    };
    const lacking = await this.#parts.exchanges.ask(peer, write, readIndexes);
    return lacking === null ? SILENCE : { custody: "unknown", lacking, obsolete: [] };
  }
}

/** Whether the peer has accepted the records. */
export function isConfirmed({ custody }: Pick<Delivered, "custody">): boolean {
  return custody === "memory" || custody === "disk" || custody === "unknown";
}

/** The records of `branch`, tombstones included. */
export function recordsOfBranch({ id, map, digests }: Collection, branch: number): readonly KeyedRecord[] {
  return [...digests.keysOfBranch(branch)].flatMap((key) => {
    const record = map.get(key);
    return record === undefined ? [] : [{ id, key, record }];
  });
}

/** Runs `work` for each of `branches`, a few at a time. */
export async function eachBranch(
  branches: readonly number[],
  work: (branch: number) => Promise<void>,
): Promise<void> {
  const left = branches.values();
  const worker = async (): Promise<void> => {
    for (const branch of left) await work(branch);
  };
  await Promise.all(Array.from({ length: Math.min(BRANCHES_AT_ONCE, branches.length) }, worker));
}

function pick(records: readonly KeyedRecord[], indexes: readonly number[]): KeyedRecord[] {
  return indexes.flatMap((index) => records[index] ?? []);
}

function* messagesOf(records: readonly KeyedRecord[]): Generator<readonly KeyedRecord[], void, undefined> {
  let message: KeyedRecord[] = [];
  let bytes = 0;
  for (const keyed of records) {
    message.push(keyed);
    bytes += keyed.key.length + (keyed.record.value?.length ?? 0);
    if (bytes < MESSAGE_BYTES_AIM) continue;
    yield message;
    message = [];
    bytes = 0;
  }
  if (message.length > 0) yield message;
}

function readIndexes(answer: ByteReader): number[] {
  const indexes: number[] = [];
  while (answer.remaining > 0) indexes.push(answer.varint());
  return indexes;
}
