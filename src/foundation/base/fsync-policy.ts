/**
 * When what a node writes is durable, and so may be acknowledged.
 */
/** When a write to disk is confirmed. */
export type FsyncPolicy =
  /** After it is synced, so it survives a power loss. The default. */
  | { readonly type: "always" }
  /** When the operating system has it, so it survives a crash of the process. It is synced within `intervalMs`. */
  | { readonly type: "interval"; readonly intervalMs: number }
  /** When the operating system has it, which decides when to sync. */
  | { readonly type: "never" };

const INTERVAL_MS_MAX = 60_000;

/** Parses `always`, `never` or `interval:<ms>` (1 to 60,000). Returns null for other text. */
export function parseFsync(text: string): FsyncPolicy | null {
  if (text === "always" || text === "never") return { type: text };
  const digits = /^interval:(\d{1,6})$/.exec(text)?.[1];
  const intervalMs = Number(digits);
  if (digits === undefined || intervalMs < 1 || intervalMs > INTERVAL_MS_MAX) return null;
  return { type: "interval", intervalMs };
}
