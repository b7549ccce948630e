/** Sends the records of one branch to one peer, and reports what the peer has confirmed. Nothing is removed here. */
import type { NodeId } from "../../foundation/base/ids.ts";
import { recordDigest } from "../crdt/range-digests.ts";
import type { Collection } from "./collection.ts";
import { ANSWER_TIMEOUT_MS } from "./exchanges.ts";
import { ASK_TAKE, type Offer, type OfferOutcome, SILENCE } from "./offers.ts";
import { ASK_BRANCHES, type BranchesAnswer } from "./questions.ts";
import type { RepairParts } from "./repair-parts.ts";
import { type KeyedRecord, recordsOf } from "./replica.ts";

/** The maximum number of digests in one offer. */
const NAMED_MAX = 8_192;
/** The target size of a message. A single record may exceed it. */
const MESSAGE_BYTES_AIM = 256 * 1024;
/** How long a receipt may wait for the peer's disk. */
const DISK_TIMEOUT_MS = 30_000;
/** The number of branches in transit at a time. They share the writes of a slow disk, and together fit a link's buffer. */
const BRANCHES_AT_ONCE = 8;

export interface Delivered {
  readonly custody: OfferOutcome["custody"];
  /** Records that the peer did not take. */
  readonly declined: readonly KeyedRecord[];
  /** Records that have been replaced or deleted since. */
  readonly obsolete: readonly KeyedRecord[];
}

type Payload = Pick<Offer, "digests" | "records">;

export class Delivery {
  readonly #parts: RepairParts;
  readonly #isFarewell: boolean;

  /** With `isFarewell`, this node is stopping, and any peer may take its records. Otherwise only their owners may. */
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
    const offer = async (payload: Payload): Promise<OfferOutcome> => {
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

  /** Requests a confirmation for all records of `collection` that `peer` holds now. */
  confirmAll(peer: NodeId, collection: Collection): Promise<Pick<Delivered, "custody">> {
    return this.#offer(peer, collection, null, { digests: [], records: [] });
  }

  /** Fetches the branch digests of `peer`. Resolves to null if it does not respond. */
  branchesOf(peer: NodeId, { id }: Collection): Promise<BranchesAnswer | null> {
    return this.#parts.exchanges.ask(peer, ASK_BRANCHES, id);
  }

  async #offer(
    peer: NodeId,
    collection: Collection,
    branch: number | null,
    payload: Payload,
  ): Promise<OfferOutcome> {
    const { exchanges, replica } = this.#parts;
    const { id, settings } = collection;
    const terms = { ...payload, id, branch, isFarewell: this.#isFarewell };
    const offer = { ...terms, syncedMs: replica.syncedMs, settings: replica.settingsOf(id) };
    const waitsForDisk = settings.storage === "disk" && replica.keeping !== null;
    const timeoutMs = waitsForDisk ? DISK_TIMEOUT_MS : ANSWER_TIMEOUT_MS;
    return (await exchanges.ask(peer, ASK_TAKE, offer, { timeoutMs, isTransfer: true })) ?? SILENCE;
  }
}

/** Whether the peer has accepted the records. */
export function isConfirmed({ custody }: Pick<Delivered, "custody">): boolean {
  return custody === "memory" || custody === "disk";
}

/** Returns the records of `branch`, including tombstones. */
export function recordsOfBranch(collection: Collection, branch: number): readonly KeyedRecord[] {
  return recordsOf(collection, collection.digests.keysOfBranch(branch));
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
