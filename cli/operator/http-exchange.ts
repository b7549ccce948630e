/**
 * One HTTP request to a node and its answer, on Node's own client: `fetch` refuses a good many port numbers.
 */
import { type IncomingMessage, request } from "node:http";
import { request as requestSecurely } from "node:https";
import { TLSSocket } from "node:tls";
import { urlToHttpOptions } from "node:url";
import { type ServerTrust, tlsOptionsFor } from "../../src/network/net/server-trust.ts";

/** The timeout starts again after this much of a response, so that a long value may take longer. */
const RENEWAL_BYTES = 16 * 1024 * 1024;

export interface HttpRequest {
  /** `host:port`. */
  readonly address: string;
  /** If set, the request uses HTTPS. */
  readonly trust?: ServerTrust | null;
  readonly method: "GET" | "PUT" | "DELETE" | "POST";
  /** Percent-encoded. */
  readonly path: string;
  readonly body?: Uint8Array | string;
  readonly contentType?: string;
  /** The value of a `Range` header. */
  readonly range?: string;
  /** Who asks. It goes to `address` and nowhere else: an answer that names another place is not followed. */
  readonly authorization?: string | null;
  /** For the whole exchange when it is read in one piece, for its first line when it is streamed. */
  readonly timeoutMs: number;
  /** Breaks it off. */
  readonly signal?: AbortSignal;
}

export interface HttpAnswer {
  readonly status: number;
  readonly body: Buffer;
}

/** There was no answer, or not a whole one. */
export class ExchangeFailed extends Error {
  override readonly name = "ExchangeFailed";
  /** Its time was up. */
  readonly isLate: boolean;
  /** There was a connection, so the node may have read the request and carried it out. */
  readonly mayHaveArrived: boolean;

  constructor(cause: unknown, { isLate, mayHaveArrived }: Pick<ExchangeFailed, "isLate" | "mayHaveArrived">) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
    this.isLate = isLate;
    this.mayHaveArrived = mayHaveArrived;
  }

  /** The system's name for what went wrong, such as ECONNREFUSED. */
  get code(): string | null {
    const { cause } = this;
    return cause instanceof Error && "code" in cause ? String(cause.code) : null;
  }
}

/** The certificate of a node failed verification. Nothing was sent. */
export class CertificateRejected extends Error {
  override readonly name = "CertificateRejected";
}

/** Sends `given` and reads the whole answer. Rejects with {@link ExchangeFailed}. */
export function exchange(given: HttpRequest): Promise<HttpAnswer> {
  return inTime(given, async (response, renew) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes % RENEWAL_BYTES < chunk.length) renew();
    }
    return { status: response.statusCode ?? 0, body: Buffer.concat(chunks) };
  });
}

/** Sends `given` and hands over the answer as it comes. Rejects with {@link ExchangeFailed}. */
export function stream(given: HttpRequest): Promise<IncomingMessage> {
  return inTime(given, async (response) => response);
}

async function inTime<Answer>(
  given: HttpRequest,
  read: (response: IncomingMessage, renew: () => void) => Promise<Answer>,
): Promise<Answer> {
  const giveUp = new AbortController();
  const timer = setTimeout(() => giveUp.abort(), given.timeoutMs);
  const signal = given.signal === undefined ? giveUp.signal : AbortSignal.any([giveUp.signal, given.signal]);
  let mayHaveArrived = false;
  const onConnected = (): void => {
    mayHaveArrived = true;
  };
  try {
    return await read(await openExchange(given, signal, onConnected), () => timer.refresh());
  } catch (error) {
    throw new ExchangeFailed(error, { isLate: giveUp.signal.aborted, mayHaveArrived });
  } finally {
    clearTimeout(timer);
  }
}

function openExchange(
  given: HttpRequest,
  signal: AbortSignal,
  onConnected: () => void,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const body = given.body ?? "";
    const { trust = null } = given;
    const target = urlToHttpOptions(new URL(`${trust === null ? "http" : "https"}://${given.address}`));
    const outgoing = (trust === null ? request : requestSecurely)({
      ...target,
      ...(trust === null ? {} : tlsOptionsFor(trust, target.hostname ?? "")),
      // Beside the URL, which would take the key `..` for a way up.
      path: given.path,
      method: given.method,
      signal,
      agent: false,
      headers: {
        ...(given.range === undefined ? {} : { range: given.range }),
        "content-length": Buffer.byteLength(body),
        ...(given.contentType === undefined ? {} : { "content-type": given.contentType }),
        ...(given.authorization == null ? {} : { authorization: given.authorization }),
      },
    });
    outgoing.once("socket", (socket) =>
      socket.once(trust === null ? "connect" : "secureConnect", onConnected),
    );
    outgoing.once("response", resolve);
    outgoing.once("error", (cause) => {
      const isRejected = outgoing.socket instanceof TLSSocket && Boolean(outgoing.socket.authorizationError);
      reject(isRejected ? new CertificateRejected(cause.message, { cause }) : cause);
    });
    outgoing.end(body);
  });
}
