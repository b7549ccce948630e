/**
 * Where calls are told to whoever draws traces of them. The rooms know no library for that: `src/opentelemetry.ts` has one, and without it every
 * tracer is null and nothing is done.
 */
import type { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";

/** One request of a program, from question to answer. */
export interface RequestSpan {
  /** The W3C `traceparent` that is sent with the request. */
  readonly context: string;
  /** An attempt went to `node`; `isRemote`: over a link. */
  sent(node: NodeId, isRemote: boolean): void;
  ended(error: CremaError | null): void;
}

/** A request that another node or a client has sent here. */
export interface ServedSpan {
  /** `failure`: what was told instead of an answer. */
  ended(failure: string | null): void;
}

export interface Tracer {
  /** `what`: the name of the command or query. */
  asked(what: string, shard: ShardId): RequestSpan;
  /** An empty `context` begins a new trace. */
  served(what: string, shard: ShardId, context: string): ServedSpan;
}
