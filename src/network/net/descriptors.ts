/**
 * How many connections this process may have, by the number of files that the system lets it open. What it opens itself comes first:
 * a store that cannot begin its next log does more harm than a client that is refused.
 */

/** The log, tables and checkpoints of a store, the log of the process, and what Node.js opens. */
const OWN_DESCRIPTORS = 64;
const LINKS_SHARE = 1 / 4;
const HTTP_SHARE = 1 / 8;
const REDIS_SHARE = 1 - LINKS_SHARE - HTTP_SHARE;

export interface ConnectionShares {
  /** From other nodes. */
  readonly links: number;
  readonly http: number;
  readonly redis: number;
}

/** What `ulimit -n` says now. Infinity: no limit, or none that is known. */
export function descriptorsMax(): number {
  const report: (typeof process.report & { excludeNetwork?: boolean }) | undefined = process.report;
  // The layout of a report is not documented, and other runtimes may have none.
  if (typeof report?.getReport !== "function") return Number.POSITIVE_INFINITY;
  const { excludeNetwork = false } = report;
  // Else it looks up the names of all peers.
  report.excludeNetwork = true;
  const found: { readonly userLimits?: { readonly open_files?: { readonly soft?: unknown } } } =
    report.getReport();
  report.excludeNetwork = excludeNetwork;
  const soft = found.userLimits?.open_files?.soft;
  return typeof soft === "number" && soft > 0 ? soft : Number.POSITIVE_INFINITY;
}

/** Of each at least one. */
export function connectionShares(descriptors: number): ConnectionShares {
  const left = Math.max(0, descriptors - OWN_DESCRIPTORS);
  const share = (part: number): number => Math.max(1, Math.floor(left * part));
  return { links: share(LINKS_SHARE), http: share(HTTP_SHARE), redis: share(REDIS_SHARE) };
}

/** The shares of this process. Fewer Redis clients than `clientsWanted` are worth a line in the log. */
export function sharesOfProcess(clientsWanted: number, log: (message: string) => void): ConnectionShares {
  const descriptors = descriptorsMax();
  const { redis, http, links } = connectionShares(descriptors);
  if (redis < clientsWanted)
    log(
      `the open file limit is ${descriptors}, so this node accepts ${redis} Redis clients instead of ` +
        `${clientsWanted}, ${http} HTTP connections and ${links} peer links: raise it with ulimit -n`,
    );
  return { redis, http, links };
}
