/**
 * The accepting end of the handshake. Anybody can connect: until the hello is judged a connection gets little memory,
 * little time, and one of few places, and whatever it sends harms nobody else.
 */

import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { Channel } from "./channel.ts";
import { FRAME_HELLO, FRAME_REFUSAL, FRAME_WELCOME } from "./format/frame-types.ts";
import {
  HANDSHAKE_FRAME_BYTES_MAX,
  type Hello,
  type Identity,
  NO_PROOF,
  type Purpose,
  readHello,
  writeRefusal,
  writeWelcome,
} from "./format/handshake-codec.ts";
import { FrameStream, type LinkContext } from "./frame-stream.ts";
import { isForeign, judgeHello, type Objection, objectionToLoopback } from "./handshake.ts";
import type { Login, Logins } from "./logins.ts";
import type { Connection } from "./network.ts";

const SECRET_WANTED: Objection = Object.freeze({
  code: "CREMA_SECRET_MISMATCH",
  message: "this cluster requires a secret: start the node with the same one (--secret-file)",
});

const WRONG_PASSWORD: Objection = Object.freeze({
  code: "CREMA_NOT_AUTHENTICATED",
  message: "invalid user name or password, or the user is disabled",
});

const UNCONFIRMED_LOGIN: Objection = Object.freeze({
  code: "CREMA_NOT_READY",
  message: "this node has lost contact with its cluster, and cannot confirm that the user still has access",
});

const NO_LOGINS_YET: Objection = Object.freeze({
  code: "CREMA_NOT_READY",
  message: "this node does not accept logins yet",
});

/** Failed logins that wait for their refusal; further ones are closed without one. They take no place from the handshakes of members. */
const DELAYED_MAX = 256;

export interface AcceptorEvents {
  /** Authenticates users; null: this node is not ready to. */
  logins(): Logins | null;
  /** May refuse a hello that the rules allow (too many channels, nobody serves this purpose). Null: let it in. */
  objection(remote: Identity, purpose: Purpose): Objection | null;
  /** May refuse a hello that comes without a user login. */
  objectionWithoutLogin(remote: Identity, purpose: Purpose): Objection | null;
  /** A handshaken channel; set its callbacks before returning. */
  onChannel(channel: Channel): void;
  /** A node of another cluster dialled. */
  onForeignCluster(remote: Identity): void;
  /** A program that does not speak what it has to was refused. */
  onTooOld(remote: Identity, reason: string): void;
  /** A member of a cluster dialled, and this node has none. */
  onClusterHeard(remote: Identity): void;
}

/** Turns incoming connections into channels. */
export class Acceptor {
  readonly #context: LinkContext;
  readonly #identity: () => Identity;
  readonly #events: AcceptorEvents;
  readonly #handshaking = new Set<FrameStream>();
  readonly #delayed = new Set<FrameStream>();

  constructor(context: LinkContext, identity: () => Identity, events: AcceptorEvents) {
    this.#context = context;
    this.#identity = identity;
    this.#events = events;
  }

  /** Connections in their handshake. */
  get handshaking(): number {
    return this.#handshaking.size;
  }

  accept(connection: Connection): void {
    const { clock, options, counters } = this.#context;
    if (this.#handshaking.size >= options.handshakesMax) {
      counters.handshakesOverflowed++;
      connection.destroy();
      return;
    }
    const frames = new FrameStream(this.#context, connection, HANDSHAKE_FRAME_BYTES_MAX);
    this.#handshaking.add(frames);
    const deadline = clock.setTimer(options.handshakeTimeoutMs, () => {
      counters.handshakesTimedOut++;
      frames.destroy(new Error("timed out waiting for the hello frame"));
    });
    frames.onClose = () => this.#settle(frames, deadline);
    frames.onFrame = (type, body) => {
      if (type !== FRAME_HELLO) throw new WireError(`expected a hello frame, got frame ${type}`, 0);
      const hello = readHello(new ByteReader(body));
      this.#settle(frames, deadline);
      if (connection.needsLogin === true) this.#logIn(frames, hello, connection);
      else this.#answer(frames, hello, connection);
    };
  }

  close(): void {
    for (const frames of [...this.#handshaking, ...this.#delayed]) frames.destroy(null);
  }

  #settle(frames: FrameStream, deadline: Timer): void {
    deadline.cancel();
    this.#handshaking.delete(frames);
  }

  #answer(frames: FrameStream, hello: Hello, connection: Connection): void {
    const local = this.#identity();
    const { identity: remote } = hello;
    if (connection.lacksSecret === true) {
      this.#refuse(frames, local, SECRET_WANTED);
      return;
    }
    if (isForeign(remote, local)) this.#events.onForeignCluster(remote);
    else if (local.clusterId === null && remote.clusterId !== null) this.#events.onClusterHeard(remote);
    const verdict = judgeHello(hello, local, this.#context.version);
    if (verdict.type === "refuse") {
      if (verdict.objection.code === "CREMA_PROTOCOL")
        this.#events.onTooOld(hello.identity, verdict.objection.message);
      this.#refuse(frames, local, verdict.objection);
      return;
    }
    const objection =
      objectionToLoopback(hello.identity.address, connection) ??
      this.#events.objectionWithoutLogin(hello.identity, hello.purpose) ??
      this.#events.objection(hello.identity, hello.purpose);
    if (objection === null) this.#welcome(frames, local, hello, verdict.protocol);
    else this.#refuse(frames, local, objection);
  }

  /** Nothing that such a hello claims reaches the code for members: no event is raised. */
  #logIn(frames: FrameStream, hello: Hello, connection: Connection): void {
    const { identity: remote, purpose } = hello;
    if (remote.clusterId !== null || (purpose !== "client" && purpose !== "call"))
      throw new WireError("a user login cannot act as a member", 0);
    const local = this.#identity();
    const login = this.#events.logins()?.authenticate(hello, connection.remote) ?? null;
    if (login === null) {
      this.#refuse(frames, local, NO_LOGINS_YET);
    } else if (typeof login === "number") {
      this.#refuseLater(frames, local, login);
    } else if (login.isUnconfirmed()) {
      this.#refuse(frames, local, UNCONFIRMED_LOGIN);
    } else {
      const verdict = judgeHello({ ...hello, proof: NO_PROOF }, local, this.#context.version);
      const objection =
        verdict.type === "refuse" ? verdict.objection : this.#events.objection(remote, "client");
      if (objection !== null) this.#refuse(frames, local, objection);
      else if (verdict.type === "welcome") this.#welcome(frames, local, hello, verdict.protocol, { login });
    }
  }

  #refuseLater(frames: FrameStream, local: Identity, delayMs: number): void {
    if (this.#delayed.size >= DELAYED_MAX) {
      frames.destroy(null);
      return;
    }
    this.#delayed.add(frames);
    const timer = this.#context.clock.setTimer(delayMs, () => this.#refuse(frames, local, WRONG_PASSWORD));
    frames.onFrame = () => frames.destroy(null);
    frames.onClose = () => {
      timer.cancel();
      this.#delayed.delete(frames);
    };
  }

  #welcome(
    frames: FrameStream,
    local: Identity,
    hello: Hello,
    protocol: number,
    user: { readonly login?: Login } = {},
  ): void {
    const writer = frames.beginFrame(FRAME_WELCOME);
    if (writer === null) return;
    writeWelcome(writer, { protocol, identity: local, proof: NO_PROOF, release: this.#context.release });
    frames.endFrame();
    const { purpose, identity: remote, release } = hello;
    this.#events.onChannel(
      new Channel(frames, { purpose, incoming: true, protocol, local, remote, release, ...user }),
    );
  }

  #refuse(frames: FrameStream, local: Identity, objection: Objection): void {
    this.#context.counters.handshakesRefused++;
    const writer = frames.beginFrame(FRAME_REFUSAL);
    if (writer !== null) {
      writeRefusal(writer, { ...objection, identity: local });
      frames.endFrame();
    }
    frames.end();
  }
}
