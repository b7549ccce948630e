/**
 * One connection of the TCP export, whichever side opened it. The receiver sends one line of JSON with the options of `changes()`, and
 * then gets frames of JSON. @see docs/guides/changes.md
 */
import type { Socket } from "node:net";
import { CremaError } from "../../foundation/base/errors.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { ChangeOptions, ExportFeed, ReadRights } from "../../streams/changes/change-feed.ts";
import {
  beginFrame,
  compressFrame,
  endFrame,
  FRAME_KINDS,
} from "../../streams/changes/format/change-frame.ts";
import { drained } from "../redis/change-backpressure.ts";

const REQUEST_MS_MAX = 10_000;
/** The size limit of a request. It fits a position of 4,096 shards and the longest prefixes. */
const REQUEST_BYTES_MAX = 256 * 1024;
const KEEP_ALIVE_MS = 10_000;
/** The time allowed for sending the final error frame before the socket is destroyed. */
const CLOSE_GRACE_MS = 2_000;

/** A refusal that is sent to the receiver. */
export class ExportRefused extends Error {
  override readonly name = "ExportRefused";
  readonly code: string;

  constructor(code: "BAD_REQUEST" | "NOT_AUTHENTICATED" | "NOT_ALLOWED", message: string) {
    super(message);
    this.code = code;
  }
}

/** The permissions of a receiver. */
export interface Grant {
  /** The keys that the receiver may read, or null for all keys. */
  readonly rights: ReadRights | null;
  /** Throws {@link ExportRefused} if the receiver may not follow, and passes it to `revoke` if that happens before `socket` closes. */
  guard(socket: Socket, slowsWriters: boolean, revoke: (error: Error) => void): void;
}

export interface Credentials {
  readonly user: unknown;
  readonly password: unknown;
  readonly token: unknown;
}

export interface ConnectionDeps {
  openChanges(options: ChangeOptions, rights: ReadRights | null): ExportFeed;
  /** Authenticates the receiver. Rejects with {@link ExportRefused}. */
  admit(credentials: Credentials): Promise<Grant>;
  /** Called before the first batch is sent. */
  onStarted(): void;
}

/** Serves `socket` until it closes or something fails, and then ends it. Resolves with the reason. */
export async function serveExport(socket: Socket, deps: ConnectionDeps): Promise<Error> {
  const closed = new AbortController();
  let failure: Error | null = null;
  socket.on("error", (error) => {
    failure ??= error;
  });
  socket.once("close", () => closed.abort());
  socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
  try {
    const {
      user,
      password,
      token,
      compression = "none",
      ...options
    } = await readRequest(socket, closed.signal);
    const grant = await deps.admit({ user, password, token });
    if (compression !== "none" && compression !== "lz4")
      throw new ExportRefused("BAD_REQUEST", "compression must be 'none' or 'lz4'");
    const slowsWriters = options.slowWriters === true;
    grant.guard(socket, slowsWriters, (error) => closed.abort(error));
    const feed = open(deps, { ...options, signal: closed.signal }, grant);
    deps.onStarted();
    for await (const batch of feed) {
      closed.signal.throwIfAborted();
      const frame = jsonFrame(batch);
      if (!socket.write(compression === "lz4" ? compressFrame(frame) : frame))
        await drained(socket, feed, closed.signal, slowsWriters);
    }
  } catch (error) {
    if (!socket.destroyed) failure ??= refuse(socket, closed.signal.reason ?? error);
  }
  return failure ?? new Error("the receiver closed the connection");
}

export function jsonFrame(value: object): Uint8Array {
  const json = Buffer.from(JSON.stringify(value));
  const writer = new ByteWriter(json.length + 16);
  const start = beginFrame(writer, FRAME_KINDS.json);
  writer.raw(json);
  endFrame(writer, start);
  return writer.take();
}

function open(deps: ConnectionDeps, options: ChangeOptions, { rights }: Grant): ExportFeed {
  try {
    return deps.openChanges(options, rights);
  } catch (error) {
    throw error instanceof TypeError || error instanceof RangeError
      ? new ExportRefused("BAD_REQUEST", error.message)
      : error;
  }
}

/** Reads the request line. Later input is read and discarded, so that the end of the connection is noticed. */
function readRequest(socket: Socket, signal: AbortSignal): Promise<Record<string, unknown>> {
  return new Promise<Buffer>((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const finish = (problem: string | null): void => {
      clearTimeout(timer);
      socket.off("data", onData).resume();
      if (problem === null) resolve(Buffer.concat(chunks));
      else reject(new ExportRefused("BAD_REQUEST", problem));
    };
    const onData = (chunk: Buffer): void => {
      const end = chunk.indexOf("\n");
      chunks.push(end < 0 ? chunk : chunk.subarray(0, end));
      bytes += end < 0 ? chunk.length : end;
      if (bytes > REQUEST_BYTES_MAX) finish(`the request exceeds ${REQUEST_BYTES_MAX} bytes`);
      else if (end >= 0) finish(null);
    };
    const timer = setTimeout(
      () => finish(`no request came within ${REQUEST_MS_MAX / 1_000} s`),
      REQUEST_MS_MAX,
    );
    signal.addEventListener("abort", () => finish("the connection closed"));
    socket.on("data", onData);
  }).then(parseRequest);
}

function parseRequest(line: Buffer): Record<string, unknown> {
  let request: unknown = null;
  try {
    request = JSON.parse(line.toString());
  } catch {
    // The parser's message could quote a password.
  }
  if (typeof request === "object" && request !== null && !Array.isArray(request))
    return request as Record<string, unknown>;
  throw new ExportRefused("BAD_REQUEST", "the request must be one line with a JSON object");
}

function refuse(socket: Socket, error: Error): Error {
  const isKnown = error instanceof ExportRefused || error instanceof CremaError;
  const { code, message } = isKnown
    ? error
    : { code: "CREMA_INTERNAL", message: "internal error; see the node's log" };
  socket.end(jsonFrame({ error: { code, message } }));
  setTimeout(() => socket.destroy(), CLOSE_GRACE_MS).unref();
  return error;
}
