/** Hand-off to a peer of release 0.2.0, which sends no receipts and responds before its disk has the records. */
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Exchanges } from "../exchanges.ts";
import { type Offer, type OfferOutcome, SILENCE } from "../offers.ts";
import { ASK_KEEP, ASK_LACKING, type BranchesAnswer, writeDigestList } from "../questions.ts";
import { RecordWriter } from "../record-codec.ts";

/** Sends an offer in the messages of that release. `fetchBranches` requests the peer's branch digests. */
export async function offerWithoutReceipt(
  exchanges: Exchanges,
  peer: NodeId,
  { id: collectionId, branch, isFarewell, digests, records }: Omit<Offer, "syncedMs" | "settings">,
  fetchBranches: () => Promise<BranchesAnswer | null>,
): Promise<OfferOutcome> {
  if (!isFarewell && records.length === 0) {
    // Release 0.2.0 takes anything. Only a branch that it reports as whole is one that it owns and will not hand back.
    const theirs = await fetchBranches();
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
    question.latin1(collectionId);
    question.varint(branch ?? 0);
    writeDigestList(question, digests);
  };
  const lacking = await exchanges.ask(peer, write, readIndexes);
  return lacking === null ? SILENCE : { custody: "unknown", lacking, obsolete: [] };
}

function readIndexes(answer: ByteReader): number[] {
  const indexes: number[] = [];
  while (answer.remaining > 0) indexes.push(answer.varint());
  return indexes;
}
