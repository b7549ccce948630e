/**
 * Puts libraries of functions back, one after the other, each on all shards at one moment. Safe to repeat, as {@link putBack} is: what came the first
 * time is found the second time.
 */
import { CremaError } from "../base/errors.ts";
import { replyArray } from "../commands/replies/reply-forms.ts";
import { allShards } from "../commands/shared/scatter-gather.ts";
import { promisedReply } from "../contracts/promised-reply.ts";
import type { RequestApi } from "../contracts/request-api.ts";
import { ErrorReply, type Reply } from "../shard/reply.ts";
import { type PutBackOptions, type PutBackResult, passes, RETRY_MS } from "./block-restore.ts";

/** What became of libraries; there were no keys. */
export interface LibrariesResult extends PutBackResult {
  readonly libraries: number;
}

/** Of a library that has the name, or of one that has a function of this name. */
const IS_THERE = / already exists$/;

/** Rejects with the cluster's failure once it lasts until the deadline. */
export async function putBackLibraries(
  shardApi: RequestApi,
  sources: readonly string[],
  options: PutBackOptions,
): Promise<LibrariesResult> {
  let libraries = 0;
  for (const source of sources) {
    const reply = await untilAnswered(shardApi, source, options);
    if (!(reply instanceof ErrorReply)) libraries++;
    else if (!IS_THERE.test(reply.text))
      throw new CremaError("CREMA_INTERNAL", `failed to restore a library: ${reply.text}`);
  }
  return { written: 0, skipped: 0, expired: 0, libraries };
}

async function untilAnswered(shardApi: RequestApi, source: string, options: PutBackOptions): Promise<Reply> {
  for (;;) {
    try {
      return await load(shardApi, source, options);
    } catch (error) {
      if (!passes(error, options)) throw error;
      await new Promise((resolve) => setTimeout(resolve, error.retryAfterMs ?? RETRY_MS));
    }
  }
}

/** What the first shard says; all say the same. */
async function load(
  shardApi: RequestApi,
  source: string,
  { existing, requestTimeoutMs }: PutBackOptions,
): Promise<Reply> {
  const replaces = existing === "overwrite";
  const command = { type: "change-libraries", removed: [], added: [source], replaces } as const;
  const steps = allShards(shardApi).map((shard) => ({ shard, command, query: null }));
  const replies = await promisedReply((sink) => shardApi.transact(steps, [], requestTimeoutMs, sink));
  return replyArray(replies)[0] ?? null;
}
