/**
 * When a request of a connection must wait for those before it, beyond what the queue asks of every connection. Most connections have no
 * such rule: their requests run side by side, in the order of each shard.
 */
import type { ShardId } from "../base/ids.ts";
import { shardOfCall } from "../commands/shared/scatter-gather.ts";
import { arityAllows } from "../shard/execution/command-metadata.ts";
import type { Request } from "./request.ts";

export interface StartRule {
  /** Whether `request` may start beside unanswered ones. `writing`: whether any of these is a write. */
  mayJoin(request: Request, writing: boolean): boolean;
  /** `request` starts. `first`: nothing before it is unanswered. */
  starts(request: Request, first: boolean): void;
}

/** After READONLY: the replica here is asked, and knows nothing yet of writes that are under way. */
export const LOCAL_READS: StartRule = Object.freeze({
  mayJoin: (request: Request, writing: boolean) => !writing || request.writes,
  starts: () => {},
});

/**
 * CLIENT ORDER STRICT: each request waits until the one before is answered. Nobody can tell a difference where writes to one shard are followed
 * by others to it, or by a read, for a shard decides in the order in which it is asked: these run side by side.
 */
export class StrictOrder implements StartRule {
  /** Where the unanswered requests write, if they do nothing else. */
  #writesTo: ShardId | null = null;

  mayJoin(request: Request): boolean {
    return this.#writesTo !== null && isOrdered(request) && shardOfCall(request) === this.#writesTo;
  }

  starts(request: Request, first: boolean): void {
    if (!request.writes || !isOrdered(request)) this.#writesTo = null;
    else if (first) this.#writesTo = shardOfCall(request);
  }
}

/** Whether its shard puts it in its place behind what was asked before. */
function isOrdered({ order, spec, writes, args, client }: Request): boolean {
  if ((order !== "keys" && order !== "script") || !arityAllows(spec.arity, args.length)) return false;
  return writes || client.consistency === "linearizable";
}
