/** Hand-off to a peer of release 0.2.0, which sends no receipts and responds before its disk has the records. */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Exchanges } from "../exchanges.ts";
import { type Offer, type OfferOutcome, SILENCE } from "../offers.ts";
import { ASK_BRANCHES, ASK_KEEP, ASK_LACKING, writeRecords } from "../questions.ts";

/** Sends an offer in the messages of that release. */
export async function offerWithoutReceipt(
  exchanges: Exchanges,
  peer: NodeId,
  { id, branch, isFarewell, digests, records }: Omit<Offer, "syncedMs" | "settings">,
): Promise<OfferOutcome> {
  if (!isFarewell && records.length === 0) {
    // Release 0.2.0 takes anything. Only a branch that it reports as whole is one that it owns and will not hand back.
    const theirs = await exchanges.ask(peer, ASK_BRANCHES, id);
    if (theirs === null) return SILENCE;
    if (theirs.isWhole[branch ?? 0] !== true) return { ...SILENCE, custody: "refused" };
  }
  if (records.length > 0) {
    const bytes = new ByteWriter();
    writeRecords(bytes, records);
    return (await exchanges.ask(peer, ASK_KEEP, bytes.take())) ? { ...SILENCE, custody: "unknown" } : SILENCE;
  }
  const lacking = await exchanges.ask(peer, ASK_LACKING, [id, [branch ?? 0, digests]]);
  return lacking === null ? SILENCE : { custody: "unknown", lacking, obsolete: [] };
}
