/** What services of a program look like: functions by name, each of which takes one value and answers one, or many one after the other. */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { RpcOptions } from "../../network/transport/rpc.ts";

/** The context of a call to a service. */
export interface ServiceCall {
  /** The calling member, which may be this one. */
  readonly from: NodeId;
  readonly headers: Readonly<Record<string, string>>;
  /** How long the caller still waits, in milliseconds; for a stream, how long it waits for the next value. */
  readonly timeoutMs: number;
}

/**
 * The functions of a service. Arguments and results can be null, undefined, booleans, numbers, bigints, strings, dates,
 * `Uint8Array`, and arrays and plain objects of these, up to 4 MiB each.
 */
export type ServiceHandlers = Readonly<Record<string, (given: never, call: ServiceCall) => unknown>>;
/** The functions of a service whose types the caller does not specify. */
export type UnknownHandlers = Readonly<Record<string, (given: unknown, call: ServiceCall) => unknown>>;

/** Options of a call to a service. */
export interface ServiceOptions {
  /** Maximum wait for the response, or for each value of a stream, in milliseconds. Default: `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly signal?: NonNullable<RpcOptions["signal"]> | undefined;
}

/** The member to call: by id, or the leader of a key's shard. */
export type ServiceTarget = NodeId | { readonly ownerOf: string };

/** One member's result of {@link Service.callAll}. */
export type MemberAnswer<Result> =
  { readonly nodeId: NodeId; readonly value: Result } | { readonly nodeId: NodeId; readonly error: Error };

type Methods<Handlers extends ServiceHandlers> = keyof Handlers & string;
export type GivenTo<Handlers extends ServiceHandlers, Method extends Methods<Handlers>> = Parameters<
  Handlers[Method]
>[0];
export type ResultOfCall<Handlers extends ServiceHandlers, Method extends Methods<Handlers>> = Awaited<
  ReturnType<Handlers[Method]>
>;
export type ItemOf<Handlers extends ServiceHandlers, Method extends Methods<Handlers>> =
  ReturnType<Handlers[Method]> extends AsyncIterable<infer Item> ? Item : never;

/** A service function threw an error, possibly on another member. */
export class ServiceError extends Error {
  /** The name of the error class. */
  override readonly name = "ServiceError";
  /** The name of the original error, such as `TypeError`. */
  readonly thrown: string;

  /** Creates an error from the name and message of the original one. */
  constructor(thrown: string, message: string) {
    super(message);
    this.thrown = thrown;
  }
}
