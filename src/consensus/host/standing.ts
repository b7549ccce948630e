/**
 * Whether a node should lead, and what it takes where nobody else can.
 */
export type Standing =
  | "leads"
  /** It is about to stop, or its disk confirms nothing. */
  | "hands-over"
  /** Its disk has little space left: it takes no commands that need more. */
  | "short-of-space"
  /** Its disk is full: what it persists waits, so it can neither lead well nor be elected, and takes no commands. */
  | "read-only";

export function isShortOfSpace(standing: Standing): boolean {
  return standing === "short-of-space" || standing === "read-only";
}
