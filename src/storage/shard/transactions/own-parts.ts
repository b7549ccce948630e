/** The port by which a replica hands the replies of a batch to the process that has sent it. @see batch-part.ts */
import type { BootNonce } from "../../../foundation/base/ids.ts";
import type { Reply } from "../reply.ts";

/** The process whose replica runs the reads of a part, and its number for that part, which is positive. */
export interface PartReader {
  readonly boot: BootNonce;
  readonly id: number;
}

export interface OwnPart {
  /** Whether the request at `position` may be answered with a `PackedReply`. */
  acceptsPacked(position: number): boolean;
  /** Takes the replies of all requests. It is called within the entry, so it must only keep them. */
  onApplied(replies: readonly Reply[]): void;
}

/** Returns the part that `reader` names, if this process has sent it and still waits for it. */
export type OwnParts = (reader: PartReader) => OwnPart | undefined;

export const NO_OWN_PARTS: OwnParts = () => undefined;
