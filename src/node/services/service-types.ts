/** What services of a program look like: functions by name, each of which takes one value and answers one, or many one after the other. */
import type { NodeId } from "../../base/ids.ts";
import type { RpcOptions } from "../../transport/rpc.ts";

/** Who calls, and what it says beside the value. */
export interface ServiceCall {
  /** The member that calls, perhaps this one. */
  readonly from: NodeId;
  readonly headers: Readonly<Record<string, string>>;
  /** How long the caller still waits; of a stream for the next value. */
  readonly timeoutMs: number;
}

/**
 * Values are null, undefined, booleans, numbers, bigints, strings, dates, `Uint8Array`, and arrays and plain objects of these, up to 4 MiB each.
 */
export type ServiceHandlers = Readonly<Record<string, (given: never, call: ServiceCall) => unknown>>;
/** Of a service whose types the caller does not name. */
export type UnknownHandlers = Readonly<Record<string, (given: unknown, call: ServiceCall) => unknown>>;

export interface ServiceOptions {
  /** Longest wait for the answer, of a stream for each value. Default: the node's `requestTimeoutMs`. */
  readonly timeoutMs?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: NonNullable<RpcOptions["signal"]>;
}

/** Whom to ask: a member by its id, or the one that leads the shard of a key. */
export type ServiceTarget = NodeId | { readonly ownerOf: string };

/** What one member said to a call of all. */
export type MemberAnswer<Result> =
  | { readonly nodeId: NodeId; readonly value: Result }
  | { readonly nodeId: NodeId; readonly error: Error };

type Methods<Handlers extends ServiceHandlers> = keyof Handlers & string;
export type GivenTo<Handlers extends ServiceHandlers, Method extends Methods<Handlers>> = Parameters<
  Handlers[Method]
>[0];
export type ResultOfCall<Handlers extends ServiceHandlers, Method extends Methods<Handlers>> = Awaited<
  ReturnType<Handlers[Method]>
>;
export type ItemOf<Handlers extends ServiceHandlers, Method extends Methods<Handlers>> =
  ReturnType<Handlers[Method]> extends AsyncIterable<infer Item> ? Item : never;

/** The function behind a call has thrown this, on another member perhaps. */
export class ServiceError extends Error {
  override readonly name = "ServiceError";
  /** What was thrown there: `TypeError`. */
  readonly thrown: string;

  constructor(thrown: string, message: string) {
    super(message);
    this.thrown = thrown;
  }
}
