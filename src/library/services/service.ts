/** A service as a program calls it, wherever it is served. */

import type { Member } from "../../fleet/member/member.ts";
import { addAbortListener, removeAbortListener } from "../../foundation/base/abort-signal.ts";
import { withCallerStack } from "../../foundation/base/caller-stack.ts";
import { CremaError, notReady } from "../../foundation/base/errors.ts";
import { groupOfShard, type NodeId } from "../../foundation/base/ids.ts";
import { mayHaveChanged } from "../../foundation/base/partial-writes.ts";
import { decodeValue, encodeValue } from "../../foundation/encoding/value-codec.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import { CALL_OPTIONS, checkOptions } from "../../requests/contracts/call-options.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import type { ServiceAnswer, ServiceRegistry, ServiceRequest } from "./service-registry.ts";
import {
  type GivenTo,
  type ItemOf,
  type MemberAnswer,
  type ResultOfCall,
  ServiceError,
  type ServiceHandlers,
  type ServiceOptions,
  type ServiceTarget,
} from "./service-types.ts";

const SERVICE = defineCall("service", {
  request: wire.record({
    service: wire.string,
    method: wire.string,
    given: wire.unchecked(),
    headers: wire.checked<ServiceRequest["headers"]>("headers", (data) => typeof data === "object"),
    stream: wire.nullable(wire.number),
  }),
  response: wire.unchecked<ServiceAnswer>(),
});
const OPTIONS: Readonly<Record<keyof ServiceOptions, true>> = Object.freeze({
  headers: true,
  ...CALL_OPTIONS,
});
const NO_OPTIONS: ServiceOptions = Object.freeze({});

/** What it needs of the node. */
export interface ServiceSource
  extends Pick<Member, "nodeId" | "clock" | "control" | "leaderOf" | "options" | "waitFor"> {
  readonly calls: Rpc;
  readonly router: { shardOf(key: string): Parameters<typeof groupOfShard>[0] };
  readonly services: ServiceRegistry;
}

export function serveServices(calls: Rpc, services: ServiceRegistry): void {
  calls.handle(SERVICE, (request, from, timeoutMs) => services.answer(request, from.node, timeoutMs));
}

/**
 * A client for a service, returned by {@link CremaNode.service}.
 *
 * Calls reject with {@link ServiceError} if the function throws, with CREMA_PROTOCOL if the member does not serve it,
 * and with CREMA_UNREACHABLE, CREMA_TIMEOUT, CREMA_BUSY, CREMA_ABORTED, CREMA_NO_LEADER or CREMA_NOT_READY. If
 * `ambiguous` is true, the function may have run.
 */
export class Service<Handlers extends ServiceHandlers> {
  /** The name of the service. */
  readonly name: string;
  readonly #source: () => ServiceSource;

  /** `source` is asked for each call: a node may get another life meanwhile. */
  constructor(name: string, source: () => ServiceSource) {
    this.name = name;
    this.#source = source;
  }

  /** Calls a function on one member and returns its result. */
  async call<Method extends keyof Handlers & string>(
    target: ServiceTarget,
    method: Method,
    given: GivenTo<Handlers, Method>,
    options: ServiceOptions = NO_OPTIONS,
  ): Promise<ResultOfCall<Handlers, Method>> {
    const source = this.#open();
    const member = await memberOf(source, target, options);
    const { value, items } = await this.#ask(source, member, method, given, null, options);
    if (items === undefined) return value as ResultOfCall<Handlers, Method>;
    throw new TypeError(`'${method}' of '${this.name}' returns a stream: use stream()`);
  }

  /** Calls a function on every live member, including this one. Resolves when each has responded or failed. */
  async callAll<Method extends keyof Handlers & string>(
    method: Method,
    given: GivenTo<Handlers, Method>,
    options: ServiceOptions = NO_OPTIONS,
  ): Promise<readonly MemberAnswer<ResultOfCall<Handlers, Method>>[]> {
    checkOptions(options, OPTIONS);
    const { control, nodeId } = this.#open();
    const living = (control.map?.members ?? []).filter(({ state }) => state !== "dead");
    const members = new Set([nodeId, ...living.map((member) => member.nodeId)]);
    return await Promise.all(
      [...members].map((each) =>
        this.call(each, method, given, options).then(
          (value) => ({ nodeId: each, value }),
          (error: Error) => ({ nodeId: each, error }),
        ),
      ),
    );
  }

  /** Calls an async generator on one member and yields its values, with backpressure. */
  async *stream<Method extends keyof Handlers & string>(
    target: ServiceTarget,
    method: Method,
    given: GivenTo<Handlers, Method>,
    options: ServiceOptions = NO_OPTIONS,
  ): AsyncGenerator<ItemOf<Handlers, Method>, void, undefined> {
    const source = this.#open();
    const member = await memberOf(source, target, options);
    let stream: number | null = null;
    for (;;) {
      const hasBegun = stream !== null;
      const { items }: ServiceAnswer = await this.#ask(source, member, method, given, stream, options).catch(
        (error: unknown) => {
          throw hasBegun && error instanceof CremaError
            ? mayHaveChanged(error, "the function has already started")
            : error;
        },
      );
      if (items === undefined)
        throw new TypeError(`'${method}' of '${this.name}' returns a single value: use call()`);
      for (const item of items.values) yield item as ItemOf<Handlers, Method>;
      if (items.isOver) return;
      stream = items.stream;
    }
  }

  async #ask(
    source: ServiceSource,
    member: NodeId,
    method: string,
    given: unknown,
    stream: number | null,
    options: ServiceOptions,
  ): Promise<ServiceAnswer> {
    const {
      timeoutMs = source.options.requestTimeoutMs,
      headers = {},
      signal,
    } = checkOptions(options, OPTIONS);
    const request = { service: this.name, method, given: stream === null ? given : null, headers, stream };
    const answer =
      member === source.nodeId
        ? askHere(source, request, timeoutMs, signal)
        : source.calls.call(member, SERVICE, request, {
            timeoutMs,
            ...(signal === undefined ? {} : { signal }),
          });
    const { thrown, ...rest } = (await withCallerStack(answer)) as ServiceAnswer;
    if (thrown !== undefined) throw new ServiceError(thrown.name, thrown.message);
    return rest;
  }

  #open(): ServiceSource {
    const source = this.#source();
    if (source.control.map === null) throw notReady();
    return source;
  }
}

limitArguments<Service<ServiceHandlers>>(Service.prototype, {
  sync: { stream: 4 },
  async: { callAll: 3, call: 4 },
});

/** As if it came from elsewhere: who is called must not change what the caller holds. */
async function askHere(
  source: ServiceSource,
  request: ServiceRequest,
  timeoutMs: number,
  signal: ServiceOptions["signal"],
): Promise<unknown> {
  const copy = SERVICE.request.decode(decodeValue(encodeValue(request)));
  const answer = await inTime(
    source,
    source.services.answer(copy, source.nodeId, timeoutMs),
    timeoutMs,
    signal,
  );
  return decodeValue(encodeValue(answer));
}

/** What runs on runs on, but nobody waits for it. */
function inTime<Answer>(
  { clock }: ServiceSource,
  answer: Promise<Answer>,
  timeoutMs: number,
  signal: ServiceOptions["signal"],
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const fail = (code: "CREMA_TIMEOUT" | "CREMA_ABORTED", message: string): void =>
      reject(
        new CremaError(code, message, {
          ambiguous: true,
          retryable: code === "CREMA_TIMEOUT",
          cause: signal?.reason,
        }),
      );
    const timer = clock.setTimer(timeoutMs, () =>
      fail("CREMA_TIMEOUT", `no response within ${timeoutMs} ms`),
    );
    const onAbort = (): void => fail("CREMA_ABORTED", "the call was aborted by its caller");
    addAbortListener(signal, onAbort);
    if (signal?.aborted === true) onAbort();
    answer.then(resolve, reject).finally(() => {
      timer.cancel();
      removeAbortListener(signal, onAbort);
    });
  });
}

async function memberOf(
  source: ServiceSource,
  target: ServiceTarget,
  { timeoutMs = source.options.requestTimeoutMs }: ServiceOptions,
): Promise<NodeId> {
  if (typeof target === "string") return target;
  const group = groupOfShard(source.router.shardOf(binaryFromText(target.ownerOf)));
  await source.waitFor(() => source.leaderOf(group) !== null, timeoutMs);
  const leader = source.leaderOf(group);
  if (leader !== null) return leader;
  throw new CremaError("CREMA_NO_LEADER", "the shard of this key has no leader", { retryable: true });
}
