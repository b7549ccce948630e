/**
 * The serving end of control-plane calls: finds the handler, runs it, and answers on the channel the call came on.
 */

import { assert } from "../../foundation/base/assert.ts";
import { CLUSTER_VERSION_MIN } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { UnsendableValueError } from "../../foundation/encoding/value-codec.ts";
import { type CallSpec, decodePart } from "./call.ts";
import type { Channel } from "./channel.ts";
import { FRAME_CALL_RESULT } from "./format/frame-types.ts";
import type { Identity } from "./format/handshake-codec.ts";
import { type CallFrame, type CallResultFrame, readCall, writeCallResult } from "./format/rpc-codec.ts";
import { errorOfObjection, unsupportedRelease } from "./handshake.ts";
import type { Login } from "./logins.ts";

/**
 * Serves one method. What it throws travels back: a `CremaError` as it is, anything else as `CREMA_INTERNAL`. `speaks` is the newest
 * cluster version that the caller's program and this one speak: what is answered must not need more. `login` is set if the
 * caller has only the rights of a user.
 */
export type RpcHandler<Request = unknown, Response = unknown> = (
  request: Request,
  from: Identity,
  timeoutMs: number,
  login: Login | undefined,
  speaks: number,
) => Response | Promise<Response>;

/** Returns why the caller may not make a call, or null. */
export type CallScreen = (method: string, params: unknown) => CremaError | null;

interface Served {
  readonly spec: CallSpec;
  readonly handler: RpcHandler;
}

/** Handlers by method name, with a bound on the calls that are being served. */
export class RpcServer {
  readonly #servedMax: number;
  readonly #onTooOld: (remote: Identity, reason: string) => void;
  readonly #handlers = new Map<string, Served>();
  #serving = 0;
  /** Those of users. They get at most half of the places, so that members always find one. */
  #servingUsers = 0;
  /** A handler failed with something that is not a `CremaError`: a bug, or a broken invariant. */
  onHandlerFailure: (method: string, error: unknown) => void = () => {};

  /** `onTooOld` is called when the call of an unsupported release is refused. */
  constructor(servedMax: number, onTooOld: (remote: Identity, reason: string) => void) {
    this.#servedMax = servedMax;
    this.#onTooOld = onTooOld;
  }

  get methods(): readonly string[] {
    return [...this.#handlers.keys()];
  }

  /** Once per method. */
  handle<Request, Response>(spec: CallSpec<Request, Response>, handler: RpcHandler<Request, Response>): void {
    assert(!this.#handlers.has(spec.name), "one handler per method", { method: spec.name });
    this.#handlers.set(spec.name, { spec, handler: handler as RpcHandler });
  }

  /** A call arrived. Throws `WireError` when it is not one. `screen` is given if the caller is a client. */
  serve(channel: Channel, body: Uint8Array, screen?: CallScreen): void {
    const call = readCall(new ByteReader(body));
    const served = this.#handlers.get(call.method);
    const refusal = screen?.(call.method, call.params) ?? null;
    const isUser = channel.terms.login !== undefined;
    const since = served?.spec.since ?? CLUSTER_VERSION_MIN;
    if (channel.terms.protocol < since) {
      const error = unsupportedCall(channel, call.method, since);
      this.#onTooOld(channel.remote, error.message);
      this.#refuse(channel, call, error);
    } else if (refusal !== null) {
      this.#refuse(channel, call, refusal);
    } else if (screen !== undefined && served?.spec.isForClients !== true) {
      this.#refuse(channel, call, new CremaError("CREMA_PROTOCOL", `'${call.method}' is for members only`));
    } else if (served === undefined) {
      this.#refuse(channel, call, new CremaError("CREMA_PROTOCOL", `unknown method '${call.method}'`));
    } else if (this.#serving >= this.#servedMax || (isUser && 2 * this.#servingUsers >= this.#servedMax)) {
      const message = `this node has reached its limit of ${this.#servedMax} concurrent calls`;
      this.#refuse(channel, call, new CremaError("CREMA_BUSY", message, { retryable: true }));
    } else {
      void this.#run(channel, call, served, isUser);
    }
  }

  async #run(channel: Channel, call: CallFrame, { spec, handler }: Served, isUser: boolean): Promise<void> {
    this.#serving++;
    if (isUser) this.#servingUsers++;
    try {
      const { protocol, login } = channel.terms;
      const request = decodePart(spec, "request", call.params);
      const response = await handler(request, channel.remote, call.timeoutMs, login, protocol);
      this.#answer(channel, call, { type: "value", id: call.id, value: spec.response.encode(response) });
    } catch (error) {
      if (!(error instanceof CremaError)) this.onHandlerFailure(call.method, error);
      this.#refuse(channel, call, asCremaError(error));
    } finally {
      this.#serving--;
      if (isUser) this.#servingUsers--;
    }
  }

  #refuse(channel: Channel, call: CallFrame, error: CremaError): void {
    this.#answer(channel, call, { type: "error", id: call.id, error });
  }

  /** Without room for the answer, or without a channel, the caller runs into its timeout or sees the channel close. */
  #answer(channel: Channel, call: CallFrame, result: CallResultFrame): void {
    const writer = channel.beginFrame(FRAME_CALL_RESULT, "ahead");
    if (writer === null) return;
    try {
      writeCallResult(writer, result);
    } catch (error) {
      channel.cancelFrame();
      if (!(error instanceof UnsendableValueError)) throw error;
      this.#refuse(
        channel,
        call,
        new CremaError(
          "CREMA_INTERNAL",
          `the result of '${call.method}' cannot be encoded: ${error.message}`,
        ),
      );
      return;
    }
    channel.endFrame();
  }
}

/** The error of a call that `needs` a newer version than the other end of `channel` speaks. */
export function unsupportedCall({ remote, terms }: Channel, method: string, needs: number): CremaError {
  if (terms.protocol < CLUSTER_VERSION_MIN)
    return errorOfObjection(unsupportedRelease(remote.address, terms.protocol));
  const message = `node ${remote.node} supports up to cluster version ${terms.protocol}, but '${method}' needs ${needs}`;
  return new CremaError("CREMA_PROTOCOL", message);
}

function asCremaError(error: unknown): CremaError {
  if (error instanceof CremaError) return error;
  return new CremaError("CREMA_INTERNAL", error instanceof Error ? error.message : String(error));
}
