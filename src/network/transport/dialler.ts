/**
 * The dialling end of the handshake: connect, say hello, judge the answer, and hand over a channel or the reason why
 * there is none. Every attempt ends, by success, failure or a deadline.
 */
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import { CLUSTER_VERSION_FIRST } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { Channel } from "./channel.ts";
import { FrameLengthError } from "./format/frame.ts";
import { FRAME_HELLO, FRAME_REFUSAL, FRAME_WELCOME } from "./format/frame-types.ts";
import {
  HANDSHAKE_FRAME_BYTES_MAX,
  type Identity,
  NO_PROOF,
  type Purpose,
  readRefusal,
  readWelcome,
  writeHello,
} from "./format/handshake-codec.ts";
import { otherProtocol } from "./format/other-protocol.ts";
import { FrameStream, type LinkContext } from "./frame-stream.ts";
import {
  errorOfObjection,
  errorOfRefusal,
  isForeign,
  judgeWelcome,
  type Objection,
  sameIdentity,
} from "./handshake.ts";
import type { Connection, Streams } from "./network.ts";

export interface DialTarget {
  readonly to: Address;
  readonly purpose: Purpose;
  /** Who must answer; null: whoever is there. */
  readonly expected: NodeId | null;
  /** Introduces this node as one without a cluster, so that a member of any cluster answers. Default false. */
  readonly isAnonymous?: boolean;
}

/** What became of a dial; called once, never from within `dial`. Exactly one of the two is set. */
export type DialDone = (channel: Channel | null, error: CremaError | null) => void;

/** A dial under way. `cancel` ends it without a report; idempotent, no effect once reported. */
export interface Dial {
  /** The connection is there, and the other end has not answered the hello. */
  readonly isUnanswered: boolean;
  /** The connection goes through another member. */
  readonly isRelayed: boolean;
  cancel(): void;
}

/** What a dial may find out besides its outcome. */
export interface DialEvents {
  /** A node of another cluster answered at `dialled`. */
  onForeignCluster(remote: Identity, dialled: Address): void;
  /** Another node answered at the address of `expected`: that process is gone from there. */
  onReplaced(expected: NodeId, found: Identity): void;
  /** Who answered runs a program that does not speak what it has to. */
  onTooOld(remote: Identity, reason: string): void;
  onDialFailed(error: CremaError): void;
  /** May refuse a welcome that the rules allow; null: go ahead. */
  objection(remote: Identity, purpose: Purpose): Objection | null;
  /** A connection to use instead of a direct one; null: connect directly. */
  detour(target: DialTarget): Connection | null;
}

/** Dials other nodes in the name of `identity()`, which is asked for each attempt. */
export class Dialler {
  readonly #context: LinkContext;
  readonly #streams: Streams;
  readonly #identity: () => Identity;
  readonly #events: DialEvents;

  constructor(context: LinkContext, streams: Streams, identity: () => Identity, events: DialEvents) {
    this.#context = context;
    this.#streams = streams;
    this.#identity = identity;
    this.#events = events;
  }

  /** Never throws. */
  dial(target: DialTarget, done: DialDone): Dial {
    this.#context.counters.dials++;
    const identity = target.isAnonymous === true ? () => withoutCluster(this.#identity()) : this.#identity;
    return new Attempt(this.#context, this.#streams, identity, this.#events, target, done);
  }
}

function withoutCluster({ node, boot, address }: Identity): Identity {
  return { node, boot, address, clusterId: null };
}

class Attempt implements Dial {
  readonly isRelayed: boolean;
  readonly #context: LinkContext;
  readonly #identity: () => Identity;
  readonly #events: DialEvents;
  readonly #target: DialTarget;
  readonly #done: DialDone;
  readonly #frames: FrameStream;
  readonly #local: Identity;
  #deadline: Timer | null = null;
  #over = false;

  constructor(
    context: LinkContext,
    streams: Streams,
    identity: () => Identity,
    events: DialEvents,
    target: DialTarget,
    done: DialDone,
  ) {
    this.#context = context;
    this.#identity = identity;
    this.#events = events;
    this.#target = target;
    this.#done = done;
    this.#local = identity();
    const detour = events.detour(target);
    this.isRelayed = detour !== null;
    const connection = detour ?? streams.connect(target.to, context.options.connectTimeoutMs);
    this.#frames = new FrameStream(context, connection, HANDSHAKE_FRAME_BYTES_MAX);
    connection.onOpen = () => this.#sayHello();
    this.#frames.onFrame = (type, body) => this.#hear(type, body);
    this.#frames.onClose = (error) =>
      this.#fail(isTlsRefusal(error) ? error : this.#unreachable(reasonOf(error), error));
  }

  get isUnanswered(): boolean {
    return !this.#over && this.#deadline !== null;
  }

  cancel(): void {
    if (this.#over) return;
    this.#finish();
    this.#frames.destroy(null);
  }

  #sayHello(): void {
    this.#deadline = this.#context.clock.setTimer(this.#context.options.handshakeTimeoutMs, () => {
      this.#context.counters.handshakesTimedOut++;
      this.#frames.destroy(new Error("the handshake timed out"));
    });
    const writer = this.#frames.beginFrame(FRAME_HELLO);
    if (writer === null) return;
    writeHello(writer, {
      // Every release must answer, so that this end can name the step to take.
      protocolMin: CLUSTER_VERSION_FIRST,
      protocolMax: this.#context.version.speaks.max,
      purpose: this.#target.purpose,
      identity: this.#local,
      proof: this.#context.proof ?? NO_PROOF,
      expected: this.#target.expected,
      release: this.#context.release,
    });
    this.#frames.endFrame();
  }

  #hear(type: number, body: Uint8Array): void {
    if (type === FRAME_WELCOME) this.#welcomed(body);
    else if (type === FRAME_REFUSAL) this.#refused(body);
    else throw new WireError(`expected a welcome frame, got frame ${type}`, 0);
  }

  #welcomed(body: Uint8Array): void {
    const welcome = readWelcome(new ByteReader(body));
    if (!sameIdentity(this.#local, this.#identity())) {
      this.#giveUp(this.#unreachable("this node's identity changed during the handshake", null));
      return;
    }
    const { purpose, expected } = this.#target;
    const objection =
      judgeWelcome(welcome, this.#local, purpose, expected, this.#context.version) ??
      this.#events.objection(welcome.identity, purpose);
    if (objection !== null) {
      this.#context.counters.handshakesRefused++;
      if (expected !== null && welcome.identity.node !== expected) {
        this.#events.onReplaced(expected, welcome.identity);
      }
      if (objection.code === "CREMA_PROTOCOL") this.#events.onTooOld(welcome.identity, objection.message);
      this.#tellForeign(welcome.identity);
      this.#giveUp(errorOfObjection(objection));
      return;
    }
    this.#finish();
    const channel = new Channel(this.#frames, {
      purpose,
      incoming: false,
      protocol: welcome.protocol,
      local: this.#local,
      remote: welcome.identity,
      release: welcome.release,
    });
    this.#done(channel, null);
  }

  #refused(body: Uint8Array): void {
    const refusal = readRefusal(new ByteReader(body));
    this.#context.counters.handshakesRefused++;
    const { expected } = this.#target;
    if (expected !== null && refusal.identity.node !== expected) {
      this.#events.onReplaced(expected, refusal.identity);
    }
    this.#tellForeign(refusal.identity);
    this.#giveUp(errorOfRefusal(refusal));
  }

  #tellForeign(remote: Identity): void {
    if (isForeign(remote, this.#local)) this.#events.onForeignCluster(remote, this.#target.to);
  }

  #giveUp(error: CremaError): void {
    this.#frames.destroy(null);
    this.#fail(error);
  }

  #fail(error: CremaError): void {
    if (this.#over) return;
    this.#context.counters.dialsFailed++;
    this.#finish();
    this.#events.onDialFailed(error);
    this.#done(null, error);
  }

  #finish(): void {
    this.#over = true;
    this.#deadline?.cancel();
  }

  #unreachable(reason: string, cause: Error | null): CremaError {
    const message = `cannot reach ${formatAddress(this.#target.to)}: ${reason}`;
    return new CremaError("CREMA_UNREACHABLE", message, { retryable: true, cause: cause ?? undefined });
  }
}

/** Whether the network has found that a retry cannot succeed. */
function isTlsRefusal(error: Error | null): error is CremaError {
  return (
    error instanceof CremaError &&
    (error.code === "CREMA_CERTIFICATE_INVALID" || error.code === "CREMA_PROTOCOL")
  );
}

/** Why there was no handshake. Whoever took another port for the cluster port is told so. */
function reasonOf(error: Error | null): string {
  const other = error instanceof FrameLengthError ? otherProtocol(error.length) : null;
  if (other === null) return error?.message ?? "closed during handshake";
  return `${other} is listening there. Use the node's cluster port (--port, default 7946), not its HTTP or Redis port`;
}
