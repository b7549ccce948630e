/**
 * One connection to another node over TCP, encrypted if there is a secret.
 */

import type { Socket } from "node:net";
import { type Address, formatAddress, isLoopbackHost } from "../../foundation/base/address.ts";
import type { Connection } from "../transport/network.ts";
import type { SecureDial, SecureLinks } from "./secret/secure-links.ts";
import type { SharedInput } from "./shared-input.ts";
import type { UserTlsAcceptor } from "./user-tls.ts";

/** Errors of OpenSSL that say nothing about keys or certificates. */
const PROTOCOL_ERRORS = /^ERR_SSL_.*(VERSION|PROTOCOL|RECORD|PACKET|LENGTH|UNEXPECTED|DECODE|HTTP|TOO_L)/;

/**
 * Separates TLS handshakes that failed over credentials from those that failed for another reason.
 *
 * Why a handshake ended with `error`. `mistrust` describes rejected credentials.
 */
function handshakeFailure(
  error: (Error & { code?: string; reason?: string }) | null,
  mistrust: string,
): string {
  if (error === null) return mistrust;
  const { code = "", reason = error.message } = error;
  // A node without TLS closes the connection too.
  if (code === "ECONNRESET" || code === "EPIPE")
    return `it closed the connection during the TLS handshake: it is stopping or overloaded, or ${mistrust}`;
  const isOtherCause = code === "" || "syscall" in error || PROTOCOL_ERRORS.test(code);
  return isOtherCause ? `the TLS handshake failed: ${reason}` : mistrust;
}

/** How every connection begins that is encrypted by TLS. No frame of a node does. */
const TLS_HANDSHAKE = 0x16;

const NOT_ENCRYPTED = "its connection is not encrypted: it needs the cluster secret";

/** A write of up to this size is followed by a drain only if the kernel has not taken it at once. A callback costs Node.js a tick. */
const UNREPORTED_BYTES_MAX = 512;
const NO_BYTES = new Uint8Array(0);

export class TcpConnection implements Connection {
  readonly remote: Address;
  readonly #onGone: () => void;
  #socket: Socket;
  /** Of the key that both ends use; null: it is not encrypted. */
  #keyId: string | null = null;
  /** Set while the other end of an outgoing connection has yet to prove itself. */
  #unproven: SecureDial | null = null;
  #needsLogin = false;
  #lacksSecret = false;
  #isRevoked = false;
  #error: Error | null = null;
  #dialTimer: NodeJS.Timeout | null = null;
  onOpen: () => void = () => {};
  onData: (bytes: Uint8Array) => void = () => {};
  onDrain: () => void = () => {};
  onClose: (error: Error | null) => void = () => {};
  /** One function for all writes, not one each. */
  readonly #written = (): void => {
    if (this.#socket.writableLength === 0 && this.#socket.writable) this.onDrain();
  };

  constructor(socket: Socket, remote: Address, onGone: () => void) {
    this.#socket = socket;
    this.remote = remote;
    this.#onGone = onGone;
    this.#listenTo(socket);
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  get isLocal(): boolean {
    const { localAddress, remoteAddress } = this.#socket;
    return remoteAddress === undefined || remoteAddress === localAddress || isLoopbackHost(remoteAddress);
  }

  get lacksSecret(): boolean {
    return this.#lacksSecret;
  }

  get needsLogin(): boolean {
    return this.#needsLogin;
  }

  /** Of the key that both ends use; null: none. */
  get keyId(): string | null {
    return this.#keyId;
  }

  /** An outgoing connection that has begun. `secure`: it is to be encrypted. */
  dialling(secure: SecureDial | null, timeoutMs: number): void {
    const socket = this.#socket;
    this.#keyId = secure?.keyId ?? null;
    this.#dialTimer = setTimeout(() => {
      socket.destroy(new Error(`connect ETIMEDOUT ${formatAddress(this.remote)} after ${timeoutMs} ms`));
    }, timeoutMs);
    socket.once("connect", () => {
      if (isLoopedBack(socket))
        socket.destroy(new Error(`connect ECONNREFUSED ${formatAddress(this.remote)}`));
      else if (secure === null) this.#opened();
      else this.#unproven = secure;
    });
    if (secure === null) {
      this.#read();
      return;
    }
    // Nothing is sent or delivered until the other end has proved itself.
    socket.cork();
    socket.once("secureConnect", () => {
      if (!secure.isProven()) {
        socket.destroy();
        return;
      }
      socket.uncork();
      this.#read();
      this.#opened();
    });
  }

  /** An incoming connection. Whoever knows the secret begins with TLS. */
  accepted(
    security: SecureLinks | null,
    users: UserTlsAcceptor | null,
    input: SharedInput,
    log: (message: string) => void,
  ): void {
    const socket = this.#socket;
    socket.once("readable", () => {
      const first: Buffer | null = socket.read(1);
      if (first !== null) socket.unshift(first);
      const isEncrypted = first?.[0] === TLS_HANDSHAKE;
      if (!isEncrypted) {
        this.#lacksSecret = security?.allows(null) === false;
        if (this.#lacksSecret && first !== null)
          security?.secret.strangers.refused(this.remote.host, NOT_ENCRYPTED);
        if (first === null || socket.bytesWritten > 0 || !socket.writable) this.#read();
        else this.#readInto(input);
      } else if (users === null) this.#secureWith(security, log);
      else
        peekFirstRecord(socket, (record) => {
          if (users.isWanted(record)) this.#secureForUser(users);
          else this.#secureWith(security, log);
        });
    });
  }

  /** Mostly the kernel takes everything at once, and Node.js is done with it then. Encryption has made a copy, if nothing was waiting. */
  write(bytes: Uint8Array): boolean {
    if (!this.#socket.writable) return false;
    const isCopied = this.#keyId !== null && this.#dialTimer === null && this.#socket.writableLength === 0;
    const isSmall = bytes.length <= UNREPORTED_BYTES_MAX && this.#keyId === null;
    this.#socket.write(bytes, isSmall ? undefined : this.#written);
    const isTaken = this.#socket.writableLength === 0;
    if (isSmall && !isTaken) this.#socket.write(NO_BYTES, this.#written);
    return isCopied || isTaken;
  }

  writeAll(pieces: readonly Uint8Array[]): void {
    this.#socket.cork();
    for (const piece of pieces) this.write(piece);
    this.#socket.uncork();
  }

  setReading(isReading: boolean): void {
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  end(): void {
    if (this.#dialTimer !== null) this.#socket.destroy();
    else this.#socket.end();
  }

  /** Closes a connection whose key is no longer accepted. Unlike {@link end} it does not wait for the peer, which could go on sending. */
  revoke(): void {
    this.#isRevoked = true;
    if (this.#dialTimer !== null) this.#socket.destroy();
    else this.#socket.destroySoon();
  }

  /** Passes received bytes on. */
  readonly receive = (bytes: Uint8Array): void => {
    if (!this.#isRevoked) this.onData(bytes);
  };

  destroy(): void {
    this.#socket.destroy();
  }

  #secureForUser(users: UserTlsAcceptor): void {
    this.#needsLogin = true;
    users.accept(this.#socket, (socket) => {
      this.#socket = socket;
      this.#listenTo(socket);
      this.#read();
    });
  }

  #secureWith(security: SecureLinks | null, log: (message: string) => void): void {
    const plain = this.#socket;
    if (security === null) {
      log(`refused ${this.remote.host}: it uses a cluster secret, but this node has none (--secret-file)`);
      plain.destroy();
      return;
    }
    security.accept(plain, {
      ready: (socket, keyId) => {
        this.#socket = socket;
        this.#keyId = keyId;
        this.#listenTo(socket);
        this.#read();
      },
      failed: (why) => {
        security.secret.strangers.refused(this.remote.host, why);
        plain.destroy();
      },
    });
  }

  #opened(): void {
    this.#stopDialTimer();
    this.#unproven = null;
    this.onOpen();
  }

  #listenTo(socket: Socket): void {
    socket.on("error", (error) => {
      this.#error ??= error;
    });
    socket.on("close", () => {
      // Another has taken its place, which is encrypted or reads into shared memory.
      if (socket !== this.#socket) return;
      this.#stopDialTimer();
      this.#onGone();
      this.onClose(this.#closeError());
    });
  }

  #closeError(): Error | null {
    const cause = this.#error;
    const dial = this.#unproven;
    return dial === null
      ? cause
      : (dial.finalError?.(cause) ?? new Error(handshakeFailure(cause, dial.mistrust), { cause }));
  }

  #read(): void {
    this.#socket.on("data", this.receive);
    this.#socket.resume();
  }

  /** Goes on with a socket that reads into `input`, behind what this one has read already. */
  #readInto(input: SharedInput): void {
    const accepted = this.#socket;
    // `read()` returns one chunk, not everything that is buffered.
    const arrived: Buffer[] = [];
    while (accepted.readableLength > 0) arrived.push(accepted.read());
    this.#socket = input.read(accepted, this.receive);
    if (this.#socket !== accepted) this.#listenTo(this.#socket);
    this.receive(Buffer.concat(arrived));
  }

  #stopDialTimer(): void {
    if (this.#dialTimer !== null) clearTimeout(this.#dialTimer);
    this.#dialTimer = null;
  }
}

/** The kernel can connect a dial to a free port of this machine with itself, when it picks that very port for it. */
function isLoopedBack(socket: Socket): boolean {
  return socket.localPort === socket.remotePort && socket.localAddress === socket.remoteAddress;
}

// Looks at the first TLS record of a connection without consuming it.

const HEADER_BYTES = 5;
/** @see RFC 8446 §5.1 */
const RECORD_BYTES_MAX = HEADER_BYTES + 2 ** 14;

/** Calls `done` once the record is complete, unless the socket closes first. The owner of the socket limits the time. */
function peekFirstRecord(socket: Socket, done: (record: Buffer) => void): void {
  let arrived = Buffer.alloc(0);
  const read = (): void => {
    for (let chunk = socket.read(); chunk !== null; chunk = socket.read())
      arrived = Buffer.concat([arrived, chunk]);
    if (arrived.length < HEADER_BYTES) return;
    const end = Math.min(HEADER_BYTES + arrived.readUInt16BE(3), RECORD_BYTES_MAX);
    if (arrived.length < end) return;
    socket.off("readable", read);
    socket.unshift(arrived);
    done(arrived.subarray(0, end));
  };
  socket.on("readable", read);
  read();
}
