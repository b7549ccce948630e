/**
 * Which of several nodes to ask: the first in their order that lives. A machine that hangs accepts connections and never answers, so it
 * is asked something harmless before it is trusted with a request.
 */
import type { ServerTrust } from "../../src/network/net/server-trust.ts";
import { CertificateRejected, ExchangeFailed, exchange } from "./http-exchange.ts";

/** How long the next node waits for one that says nothing. */
const HEAD_START_MS = 1_000;
/** A busy node may take longer than its head start, and still be the only one that answers. */
const ANSWER_TIMEOUT_MS = 5_000;

/**
 * The address that answers first; null when none does, and then `onFailed` has been told why of each. The next one is asked when the
 * one before it has failed, or has said nothing for a second.
 */
export async function firstLiving(
  addresses: readonly string[],
  onFailed: (address: string, why: string) => void,
  trust: ServerTrust | null = null,
): Promise<string | null> {
  const found = new AbortController();
  try {
    return await race(addresses, found.signal, onFailed, trust);
  } finally {
    found.abort();
  }
}

function race(
  addresses: readonly string[],
  signal: AbortSignal,
  onFailed: (address: string, why: string) => void,
  trust: ServerTrust | null,
): Promise<string | null> {
  return new Promise((resolve) => {
    let asked = 0;
    let failed = 0;
    let headStart: NodeJS.Timeout | undefined;
    const askNext = (): void => {
      clearTimeout(headStart);
      const address = addresses[asked];
      if (address === undefined) return;
      asked++;
      headStart = setTimeout(askNext, HEAD_START_MS);
      void whyDead(address, signal, trust).then((why) => {
        if (signal.aborted) return;
        if (why === null) {
          clearTimeout(headStart);
          resolve(address);
          return;
        }
        onFailed(address, why);
        failed++;
        if (failed === addresses.length) resolve(null);
        askNext();
      });
    };
    askNext();
  });
}

/** null: a node lives at `address`. */
async function whyDead(
  address: string,
  signal: AbortSignal,
  trust: ServerTrust | null,
): Promise<string | null> {
  const timeoutMs = ANSWER_TIMEOUT_MS;
  try {
    const { status } = await exchange({ address, trust, method: "GET", path: "/healthz", timeoutMs, signal });
    return status === 200 ? null : `is not a Crema node (HTTP ${status})`;
  } catch (error) {
    return failureText(error);
  }
}

/** What became of a request, to be read after the address it went to. */
export function failureText(error: unknown): string {
  if (!(error instanceof ExchangeFailed)) return String(error);
  if (error.isLate) return "timed out";
  if (error.cause instanceof CertificateRejected)
    return `has a certificate that is not trusted (${error.message}): check --server-ca and --server-name`;
  if (error.code === "EPROTO") return "does not speak HTTPS: start it with --server-cert, or use http://";
  const why = error.code ?? error.message;
  return error.mayHaveArrived ? `closed the connection (${why})` : `cannot be reached (${why})`;
}
