/** Looks up the stream of a queue outside a Redis command. */
import type { Stream } from "../../store/collections/stream.ts";
import { streamKind } from "../../store/values/stream.ts";
import { ShardContext } from "../execution/shard-context.ts";
import type { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";

/** Returns the stream at `key` for reading. A write may replace it. */
export function streamAt(shard: ShardState, key: string): Stream | undefined | ErrorReply {
  return new ShardContext(shard, { args: [] }, false).find(key, streamKind);
}
