/**
 * Control-plane calls: ask a method of another node and await the answer. To a node id over its link; to an address
 * over a short connection of its own, because who lives there may be unknown. Every call ends, by its deadline at last.
 */
// @public

import { addAbortListener, removeAbortListener } from "../../foundation/base/abort-signal.ts";
import type { Address } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { UnsendableValueError } from "../../foundation/encoding/value-codec.ts";
import { PendingCalls } from "../../foundation/scheduler/pending-calls.ts";
import { setStallTimer } from "../../foundation/scheduler/stall-timer.ts";
import { type CallSpec, decodePart, WHO } from "./call.ts";
import type { Channel } from "./channel.ts";
import type { Dial, DialTarget } from "./dialler.ts";
import { FRAME_CALL, FRAME_CALL_RESULT } from "./format/frame-types.ts";
import type { Identity } from "./format/handshake-codec.ts";
import { readCallResult, writeCall } from "./format/rpc-codec.ts";
import type { PeerLinks } from "./peer-links.ts";
import { type CallScreen, type RpcHandler, RpcServer, unsupportedCall } from "./rpc-server.ts";

/** Options of a remote call between nodes. */
export interface RpcOptions {
  /** Maximum wait for the response, including connecting, in milliseconds. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** The version that the request needs, if that is above the `since` of its call. */
  readonly needs?: number;
}

/** What a call to an address found. */
export interface AddressedResult<Response = unknown> {
  readonly value: Response;
  /** Who answered. */
  readonly remote: Identity;
  /** The address is this very process. */
  readonly self: boolean;
  /** The newest cluster version that both programs speak. */
  readonly speaks: number;
}

const NO_NODE =
  "the address accepts connections but does not respond as a Crema node. Is it a cluster port (--port, default 7946)?";

/** A transfer ends after this time even on a link that never rests, because its handler may never respond. */
const TRANSFER_MS_MAX = 600_000;

/** One call that waits. */
interface OpenCall {
  readonly id: number;
  /** null: it goes to an address. */
  readonly node: NodeId | null;
  readonly method: string;
  readonly params: unknown;
  readonly needs: number;
  readonly deadlineMs: number;
  readonly resolve: (result: AddressedResult) => void;
  readonly reject: (error: Error) => void;
  readonly forget: () => void;
  /** Where it was sent; null until then. */
  channel: Channel | null;
  /** The dial or channel made for this call alone. */
  ownDial: Dial | null;
  ownChannel: Channel | null;
}

/**
 * Errors of calls: `CREMA_UNREACHABLE` (never sent, or ambiguous when the channel broke first), `CREMA_TIMEOUT`
 * (ambiguous once sent), `CREMA_BUSY`, `CREMA_ABORTED`, `CREMA_CLOSED`, what the handshake refused, what the remote
 * handler threw.
 */
export class Rpc {
  readonly #links: PeerLinks;
  readonly #server: RpcServer;
  readonly #open = new PendingCalls<OpenCall>();
  readonly #openByNode = new Map<NodeId, number>();
  #closed = false;

  constructor(links: PeerLinks) {
    this.#links = links;
    this.#server = new RpcServer(links.options.callsServedMax, (remote, reason) =>
      links.onTooOld(remote, reason),
    );
    links.setRoute(FRAME_CALL, (channel, body) => this.#server.serve(channel, body));
    links.setRoute(FRAME_CALL_RESULT, (channel, body) => this.#resolve(channel, body));
    links.addCloseListener((channel) => this.#channelLost(channel));
    links.setChannelHandler("call", (channel) => {
      channel.onFrame = (type, body) => {
        if (type === FRAME_CALL) this.#server.serve(channel, body);
      };
    });
  }

  /** A handler failed with something that is not a `CremaError`. */
  set onHandlerFailure(callback: (method: string, error: unknown) => void) {
    this.#server.onHandlerFailure = callback;
  }

  /** Calls that wait for an answer. */
  get waiting(): number {
    return this.#open.size;
  }

  /** The methods that this node serves. */
  get methods(): readonly string[] {
    return this.#server.methods;
  }

  /** Serves a call, which has only one handler. The handler gets only valid requests. */
  handle<Request, Response>(
    spec: CallSpec<Request, Response>,
    handler: NoInfer<RpcHandler<Request, Response>>,
  ): void {
    this.#server.handle(spec, handler);
  }

  /** Serves the call of a client, if it is declared for clients and `screen` lets it pass. */
  serve(channel: Channel, body: Uint8Array, screen: CallScreen = () => null): void {
    this.#server.serve(channel, body, screen);
  }

  /** Asks `target` and answers what its handler returned. `target` may be any node but this one. */
  async call<Request, Response>(
    target: NodeId | Address,
    spec: CallSpec<Request, Response>,
    request: NoInfer<Request>,
    options: Partial<RpcOptions> = {},
  ): Promise<Response> {
    if (typeof target !== "string") return (await this.callAddress(target, spec, request, options)).value;
    const result = await this.#start(target, spec, request, options, (call) => {
      this.#links.whenUp(target, (channel, error) => this.#sendOver(call, channel, error));
    });
    return result.value;
  }

  /** Asks whoever lives at `address`, and tells who that is. */
  callAddress<Request, Response>(
    address: Address,
    spec: CallSpec<Request, Response>,
    request: NoInfer<Request>,
    options: Partial<RpcOptions> & Pick<DialTarget, "isAnonymous"> = {},
  ): Promise<AddressedResult<Response>> {
    return this.#start(null, spec, request, options, (call) =>
      this.#dial(call, address, options, (channel) => this.#sendOver(call, channel, null)),
    );
  }

  /** Tells who lives at `address` from the handshake alone, which every release answers. */
  greet(
    address: Address,
    options: Partial<RpcOptions> & Pick<DialTarget, "isAnonymous">,
  ): Promise<AddressedResult<NodeId>> {
    return this.#start(null, WHO, null, options, (call) =>
      this.#dial(call, address, options, (channel) => this.#answer(call, channel, channel.remote.node)),
    );
  }

  /** Fails every open call with `CREMA_CLOSED`. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const [, call] of this.#open.entries()) {
      this.#fail(
        call,
        new CremaError("CREMA_CLOSED", "this node is closing", { ambiguous: call.channel !== null }),
      );
    }
  }

  /** Fails the calls that wait for an answer on `channel`, which is gone. */
  #channelLost(channel: Channel): void {
    for (const [, call] of this.#open.entries()) {
      if (call.channel === channel) this.#lost(call, channel);
    }
  }

  #start<Request, Response>(
    node: NodeId | null,
    spec: CallSpec<Request, Response>,
    request: Request,
    given: Partial<RpcOptions>,
    send: (call: OpenCall) => void,
  ): Promise<AddressedResult<Response>> {
    const { name: method, timeoutMs, since, isTransfer = false } = spec;
    const options = { timeoutMs, isTransfer, ...given, needs: Math.max(since, given.needs ?? since) };
    if (this.#closed) return Promise.reject(new CremaError("CREMA_CLOSED", "this node is closing"));
    if (options.signal?.aborted) return Promise.reject(aborted(method, false, options.signal.reason));
    const { callsWaitingMax, callsReservedPerNode } = this.#links.options;
    const isReserved = node !== null && (this.#openByNode.get(node) ?? 0) < callsReservedPerNode;
    if (this.#open.size >= callsWaitingMax && !isReserved) {
      const message = `this node has reached its limit of ${this.#open.size} pending calls`;
      return Promise.reject(new CremaError("CREMA_BUSY", message, { retryable: true }));
    }
    return new Promise((resolve, reject) => {
      const decode = (result: AddressedResult): void => {
        try {
          resolve({ ...result, value: decodePart(spec, "response", result.value) as Response });
        } catch (error) {
          reject(error);
        }
      };
      send(this.#register(node, method, spec.request.encode(request), options, decode, reject));
    });
  }

  #register(
    node: NodeId | null,
    method: string,
    params: unknown,
    options: RpcOptions & Pick<OpenCall, "needs"> & Pick<CallSpec, "isTransfer">,
    resolve: (result: AddressedResult) => void,
    reject: (error: Error) => void,
  ): OpenCall {
    const { clock } = this.#links;
    const id = this.#open.nextId();
    const onAbort = (): void =>
      this.#fail(call, aborted(method, call.channel !== null, options.signal?.reason));
    const beganMs = clock.nowMs();
    const movedAtMs = (): number =>
      Math.min(Math.max(beganMs, call.channel?.movedAtMs ?? 0), beganMs + TRANSFER_MS_MAX);
    const onTimeout = (): void => {
      const hint = call.ownDial?.isUnanswered === true ? `: ${NO_NODE}` : "";
      const message = `no response to '${method}' within ${options.timeoutMs} ms${hint}`;
      this.#fail(
        call,
        new CremaError("CREMA_TIMEOUT", message, { retryable: true, ambiguous: call.channel !== null }),
      );
    };
    const call: OpenCall = {
      id,
      node,
      method,
      params,
      needs: options.needs,
      deadlineMs: beganMs + options.timeoutMs,
      resolve,
      reject,
      forget: () => removeAbortListener(options.signal, onAbort),
      channel: null,
      ownDial: null,
      ownChannel: null,
    };
    const timer = options.isTransfer
      ? setStallTimer(clock, options.timeoutMs, movedAtMs, onTimeout)
      : clock.setTimer(options.timeoutMs, onTimeout);
    addAbortListener(options.signal, onAbort);
    this.#open.add(id, call, timer);
    this.#count(node, 1);
    return call;
  }

  #dial(
    call: OpenCall,
    to: Address,
    { isAnonymous = false }: Pick<DialTarget, "isAnonymous">,
    onChannel: (channel: Channel) => void,
  ): void {
    call.ownDial = this.#links.dial(
      { to, purpose: "call", expected: null, isAnonymous },
      (channel, error) => {
        call.ownDial = null;
        if (channel === null) return this.#sendOver(call, null, error);
        this.#adopt(call, channel);
        onChannel(channel);
      },
    );
  }

  #adopt(call: OpenCall, channel: Channel): void {
    call.ownChannel = channel;
    channel.onFrame = (type, body) => {
      if (type === FRAME_CALL_RESULT) this.#resolve(channel, body);
    };
    channel.onClose = () => this.#lost(call, channel);
  }

  #sendOver(call: OpenCall, channel: Channel | null, error: CremaError | null): void {
    if (this.#open.get(call.id) !== call) return;
    if (channel === null) {
      this.#fail(
        call,
        error ?? new CremaError("CREMA_UNREACHABLE", "the node is unreachable", { retryable: true }),
      );
      return;
    }
    if (channel.terms.protocol < call.needs) {
      this.#fail(call, unsupportedCall(channel, call.method, call.needs));
      return;
    }
    const writer = channel.beginFrame(FRAME_CALL, "ahead");
    if (writer === null) {
      const message = `the send queue to node ${channel.remote.node} is full`;
      this.#fail(call, new CremaError("CREMA_BUSY", message, { retryable: true }));
      return;
    }
    const { id, method, params } = call;
    const timeoutMs = Math.max(0, call.deadlineMs - this.#links.clock.nowMs());
    try {
      writeCall(writer, { id, method, timeoutMs, params });
    } catch (failure) {
      channel.cancelFrame();
      if (!(failure instanceof UnsendableValueError)) throw failure;
      this.#fail(call, failure);
      return;
    }
    channel.endFrame();
    call.channel = channel;
  }

  /** An answer arrived. One that nobody waits for any more is late, not wrong. */
  #resolve(channel: Channel, body: Uint8Array): void {
    const result = readCallResult(new ByteReader(body));
    const call = this.#open.get(result.id);
    if (call === undefined || call.channel !== channel) return;
    if (result.type === "error") this.#fail(call, result.error);
    else this.#answer(call, channel, result.value);
  }

  #answer(call: OpenCall, { remote, isSelf, terms }: Channel, value: unknown): void {
    this.#settle(call);
    call.resolve({ value, remote, self: isSelf, speaks: terms.protocol });
  }

  #lost(call: OpenCall, channel: Channel): void {
    if (this.#open.get(call.id) !== call) return;
    const message = `the connection to node ${channel.remote.node} was lost before '${call.method}' returned`;
    this.#fail(call, new CremaError("CREMA_UNREACHABLE", message, { retryable: true, ambiguous: true }));
  }

  #fail(call: OpenCall, error: Error): void {
    if (this.#open.get(call.id) !== call) return;
    this.#settle(call);
    call.reject(error);
  }

  #settle(call: OpenCall): void {
    this.#open.take(call.id);
    this.#count(call.node, -1);
    call.forget();
    call.ownDial?.cancel();
    call.ownChannel?.close();
  }

  #count(node: NodeId | null, change: 1 | -1): void {
    if (node === null) return;
    const count = (this.#openByNode.get(node) ?? 0) + change;
    if (count === 0) this.#openByNode.delete(node);
    else this.#openByNode.set(node, count);
  }
}

function aborted(method: string, ambiguous: boolean, cause: unknown): CremaError {
  return new CremaError("CREMA_ABORTED", `the call of '${method}' was aborted by its caller`, {
    ambiguous,
    cause,
  });
}
