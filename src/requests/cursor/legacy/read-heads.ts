/** Gets heads before cluster version 7, by one linearizable read of each shard. Unlike a round, this wakes idle groups. */
import { CremaError } from "../../../foundation/base/errors.ts";
import { promisedReply } from "../../contracts/promised-reply.ts";
import type { RequestApi } from "../../contracts/request-api.ts";
import { type HeadSource, type LogHead, LogHeads, ROUND_MS_MAX } from "../log-heads.ts";

export class ReadHeads implements HeadSource {
  readonly #router: () => Pick<RequestApi, "read" | "shardMap">;
  /** The read needs `+dbsize`. It is not repeated after a denial, because nodes log each one. */
  #isDenied = false;

  constructor(router: () => Pick<RequestApi, "read" | "shardMap">) {
    this.#router = router;
  }

  async ask(): Promise<LogHeads | null> {
    if (this.#isDenied) return null;
    const router = this.#router();
    const { shardMap } = router;
    const { ids, count } = shardMap;
    const heads: LogHead[] = [];
    await Promise.all(
      ids.map(async (shard) => {
        try {
          const stats = await promisedReply((sink) =>
            router.read(shard, { type: "stats" }, "linearizable", ROUND_MS_MAX, sink),
          );
          if (Array.isArray(stats))
            heads.push({ shard, shardCount: count, revision: Number(stats[2]), sequence: 0, leader: null });
        } catch (error) {
          if (!(error instanceof CremaError)) throw error;
          this.#isDenied ||= error.code === "CREMA_NOT_ALLOWED";
        }
      }),
    );
    if (this.#isDenied) return null;
    // A read that has met a split or a merge returns the highest revision of several shards.
    return new LogHeads(router.shardMap === shardMap ? heads : []);
  }
}
