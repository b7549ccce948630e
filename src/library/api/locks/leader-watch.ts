/**
 * Follows the leader of an election. The shard holds a long poll until the lock's holder changes. Its answer is only a hint, and a
 * linearizable read decides what the program sees.
 */
import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { checkOptions } from "../../../requests/contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import { Outages } from "../outages.ts";
import { type Leader, leaderOf, tableNameOf } from "./election.ts";

/** Options of {@link CremaCache.watchLeader}. */
export interface LeaderWatchOptions {
  /** Receives the first error of each outage, after which the iteration continues. Default: a process warning. */
  readonly onError?: ((error: CremaError) => void) | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignalLike | undefined;
}

const OPTIONS: Readonly<Record<keyof LeaderWatchOptions, true>> = Object.freeze({
  onError: true,
  signal: true,
});

export async function* watchLeader(
  source: () => DataSource,
  name: string,
  given: LeaderWatchOptions = {},
): AsyncGenerator<Leader | null, void> {
  const { onError, signal } = checkOptions(given, OPTIONS);
  const outages = new Outages(source, signal, onError);
  const tableName = tableNameOf(name);
  const read = (): Promise<Leader | null> => leaderOf(source(), name, { signal });
  for (let token: number | null = null; !signal?.aborted;) {
    const leader = await outages
      .outlast(read, () => null)
      .catch((error: unknown) => {
        if (signal?.aborted) return null;
        throw error;
      });
    if (signal?.aborted) return;
    if ((leader?.token ?? 0) === token) await outages.pause(RETRY_MS.urgent);
    else yield leader;
    token = leader?.token ?? 0;
    await awaitHint(source(), tableName, token, signal);
  }
}

/** Resolves when the lock may have another holder than `token`, or when the shard cannot be asked. */
async function awaitHint(
  { cache, router }: DataSource,
  name: string,
  token: number,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  while (cache.connecting === null && cache.version.allows(SINCE.sharedRenewals)) {
    const query = { type: "holder-news", name, token } as const;
    const news = await router.locks.attempts.send(router.shardOf(name), null, query, signal);
    if (!Array.isArray(news) || news.length > 0) return;
  }
}
