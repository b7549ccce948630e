/**
 * HTTP on `node:http`: finds the route of a request, reads its body, and sends what the route answers or how it failed.
 */

import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
  type ServerResponse,
  STATUS_CODES,
} from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { keyOf } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type TransitBudget, UNCLAIMED_BYTES_MAX } from "../../foundation/scheduler/transit-budget.ts";
import type { TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import { isFailure, type RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { StringValue } from "../../storage/store/value-table.ts";
import type { Logger } from "../redis/logger.ts";
import { holdValue } from "../redis/unsent-output.ts";
import { failurePage, wantsPage } from "./failure-page.ts";
import type { HttpAccess } from "./http-access.ts";
import { failureAnswer, HttpFailure, INTERNAL_FAILURE, type SentFailure } from "./http-failure.ts";
import { clientOf, decoded, HttpRequest } from "./http-request.ts";
import type { FoundPath, HttpAnswer, Route, RouteTable } from "./http-route.ts";
import { RequestBody } from "./request-body.ts";
import { REQUEST_ID_HEADER, type RequestIds } from "./request-ids.ts";
import { ResponseSink } from "./response-sink.ts";

/** A connection may be idle for so long. More than proxies usually keep theirs, so that the proxy closes first. */
const KEEP_ALIVE_MS = 72_000;
/** A browser gives no answer to a page that takes it for a script or a picture, and calls nothing a script that is none. */
const NOT_FOR_PAGES = Object.freeze({
  "cross-origin-resource-policy": "same-origin",
  "x-content-type-options": "nosniff",
});

/** With it a browser asks for a name and a password. */
const CHALLENGE = 'Basic realm="crema", charset="UTF-8"';

/** A client has this long for the TLS handshake. */
const HANDSHAKE_MS = 10_000;

/** A certificate in PEM that is renewed while the server runs. */
export interface RenewedCertificate {
  readonly current: { readonly cert: Buffer; readonly key: Buffer };
  /** Calls `listener` after each renewal, until the returned function is called. */
  onChange(listener: () => void): () => void;
}

export interface ListenerDeps {
  /** If set, the listener accepts only HTTPS. */
  readonly certificate?: RenewedCertificate | null;
  readonly routes: RouteTable;
  readonly logger: Logger;
  readonly turns: TurnNotes;
  readonly meter: RequestMeter;
  readonly transit: TransitBudget;
  readonly requestTimeoutMs: number;
  readonly ids: RequestIds;
  readonly access: HttpAccess;
  readonly usersKnown: Promise<void>;
  /** Of a request's line and headers. */
  readonly headBytesMax: number;
  /** A request was answered. `route` is the pattern, never the path: paths have no end. */
  readonly onAnswered: (route: string, method: string, status: number, seconds: number) => void;
}

export function createListener(parts: ListenerDeps): Server {
  const options = { maxHeaderSize: parts.headBytesMax, keepAliveTimeout: KEEP_ALIVE_MS };
  const { certificate = null } = parts;
  const onRequest: RequestListener = (message, response) => void serve(parts, message, response);
  const server =
    certificate === null
      ? createServer(options, onRequest)
      : createHttpsServer(certificate, options, onRequest);
  // A client may close its sending side once it has asked, and wait for the answer. Without this Node.js closes such a connection.
  Object.assign(server, { httpAllowHalfOpen: true });
  server.on("clientError", (error, socket) => answerGarbage(parts.ids.next(), error, socket));
  return server;
}

function createHttpsServer(
  certificate: RenewedCertificate,
  options: ServerOptions,
  onRequest: RequestListener,
): Server {
  const context = () => ({ cert: certificate.current.cert, key: certificate.current.key });
  const tls = { ...context(), handshakeTimeout: HANDSHAKE_MS, allowHalfOpen: true };
  const server = createTlsServer({ ...options, ...tls }, onRequest);
  // Without a handshake there is no way to send an HTTP error.
  server.prependListener("tlsClientError", (_error, socket) => socket.destroy());
  // The certificate ends with the node, and so does this listener.
  certificate.onChange(() => server.setSecureContext(context()));
  return server;
}

async function serve(parts: ListenerDeps, message: IncomingMessage, response: ServerResponse): Promise<void> {
  const begunMs = performance.now();
  const method = message.method ?? "";
  const id = parts.ids.idOf(message.headers);
  response.setHeader(REQUEST_ID_HEADER, id);
  for (const [name, value] of Object.entries(NOT_FOR_PAGES)) response.setHeader(name, value);
  const [path = "", query = ""] = splitAtFirst(message.url ?? "", "?");
  const found = parts.routes.find(path);
  const route = found?.routes.get(method);
  response.on("close", () => {
    const seconds = (performance.now() - begunMs) / 1_000;
    parts.onAnswered(route?.path ?? "unknown", method, response.statusCode, seconds);
  });
  const onTooSlow = (): void => {
    parts.logger.warn(
      { address: clientOf(message.socket), requestId: id },
      "closed a slow client, because the memory for requests and replies in transit is used up",
    );
    response.destroy();
  };
  const incoming = new RequestBody(message, parts.transit, parts.requestTimeoutMs, onTooSlow);
  try {
    const needsUser = route !== undefined && route.right !== "nothing";
    if (needsUser) await parts.usersKnown;
    let caller = await parts.access.callerOf(message, route?.isForOtherPages);
    if (found === null || route === undefined) {
      refuseRoute(parts, found, id, response);
      return;
    }
    // Of a stream without an end nobody waits for the rest with his own side closed: he has gone.
    if (route.streams === true) message.socket.once("end", () => response.destroy());
    const parameter = parameterOf(route, found, query);
    caller.check(route.right, parameter);
    checkType(route, message);
    const body = await incoming.read(route.bodyBytesMax ?? Number.POSITIVE_INFINITY, route.takesLongValue);
    if (needsUser) await parts.access.settled();
    // Users may have changed while the body arrived.
    if (!caller.isCurrent()) caller = await parts.access.callerOf(message, route.isForOtherPages);
    caller.check(route.right, parameter);
    parts.turns.begins(method, route.path);
    const request = new HttpRequest({ id, message, response, parameter, query, body, caller });
    const answer = await run(parts, route, request);
    parts.turns.begins(method, route.path);
    if (answer === null) return;
    const { value } = answer;
    if (value === undefined) send(response, answer);
    else if (value.length <= UNCLAIMED_BYTES_MAX)
      send(response, { ...answer, body: Buffer.from(value.slice(0, value.length), "latin1") });
    else {
      const held = holdValue(parts.transit, value, () => {
        onTooSlow();
        held.release();
      });
      // The promise is not awaited here, so that only the shared copy of the value stays in memory.
      sendInPieces(response, answer.status, answer.headers, held.value)
        .catch((error: unknown) => fail(parts, route, id, response, error))
        .finally(held.release);
    }
  } catch (error) {
    fail(parts, route, id, response, error);
  } finally {
    incoming.release();
  }
}

/** A key may also be given as `?key=`, because browsers and `fetch` remove the segments `.` and `..` from a path. */
function parameterOf(route: Route, { parameter }: FoundPath, query: string): string {
  if (parameter !== "" || route.keyOf === undefined) return decoded(parameter);
  return new URLSearchParams(query).get("key") ?? "";
}

/** Runs `route`, and records the request in the meter. */
async function run({ meter }: ListenerDeps, route: Route, request: HttpRequest): Promise<HttpAnswer | null> {
  const name = `${request.method} ${route.path}`;
  const describe = () => `${name} with ${REQUEST_ID_HEADER} ${request.id}`;
  const key = route.keyOf?.(request);
  if (key !== undefined)
    meter.httpCallers.record(request.caller.userName, request.response.req.socket.remoteAddress ?? "");
  const readMs = performance.now();
  try {
    return await route.run(request);
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    meter.notes.failed(error, readMs, describe);
    if (key !== undefined && isFailure(error)) meter.counts.http.failures++;
    throw error;
  } finally {
    if (key !== undefined) {
      const tookMs = performance.now() - readMs;
      const isWrite = route.method !== "GET";
      meter.counts.http.record(isWrite, tookMs);
      if (meter.sampler.isDue()) meter.sampler.sample([key], isWrite);
      if (tookMs >= meter.slowLog.slowMs) {
        meter.notes.slow(tookMs, describe, () => route.shardOf?.(request) ?? null);
        const address = clientOf(request.response.req.socket);
        meter.slowLog.keep({ atMs: Date.now(), tookMs, args: [name, keyOf(key)], address, name: "http" });
      }
    }
  }
}

function checkType(route: Route, { headers }: IncomingMessage): void {
  if (route.method !== "POST") return;
  const type = headers["content-type"]?.split(";")[0]?.trim().toLowerCase();
  if (type === route.takes) return;
  throw new HttpFailure(415, "UNSUPPORTED_MEDIA_TYPE", `content-type must be ${route.takes}`);
}

function refuseRoute(
  { routes }: ListenerDeps,
  found: FoundPath | null,
  requestId: string,
  response: ServerResponse,
): void {
  const failure = { retryable: false, ambiguous: false, requestId };
  if (found === null) {
    const body = { code: "NOT_FOUND", message: "no such route", ...failure, routes: routes.names };
    send(response, { status: 404, body });
    return;
  }
  const allow = [...found.routes.keys()].join(", ");
  const body = {
    code: "METHOD_NOT_ALLOWED",
    message: `method not allowed; this path accepts ${allow}`,
    ...failure,
  };
  send(response, { status: 405, headers: { allow }, body });
}

function send(response: ServerResponse, { status, headers = {}, body }: HttpAnswer): void {
  const [type, bytes] = encoded(body);
  response.statusCode = status ?? (bytes === null ? 204 : 200);
  if (type !== null) response.setHeader("content-type", type);
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  // 204 and 304 have no body, and no length of one.
  if (bytes !== null) response.setHeader("content-length", bytes.length);
  response.end(bytes ?? undefined);
}

/** Copies a large value only as fast as the client reads it. */
async function sendInPieces(
  response: ServerResponse,
  status: number | undefined,
  headers: HttpAnswer["headers"],
  value: StringValue,
): Promise<void> {
  const sink = new ResponseSink(response);
  response.writeHead(status ?? 200, {
    ...headers,
    "content-type": "application/octet-stream",
    "content-length": value.length,
  });
  for (let start = 0; start < value.length; start += UNCLAIMED_BYTES_MAX) {
    if (response.destroyed) return;
    await sink.write(value.slice(start, start + UNCLAIMED_BYTES_MAX));
    // A socket that takes a piece at once reports its drain within the same turn.
    await nextTurn();
  }
  response.end();
}

function encoded(body: unknown): readonly [type: string | null, bytes: Buffer | null] {
  if (body === undefined) return [null, null];
  if (Buffer.isBuffer(body)) return ["application/octet-stream", body];
  if (typeof body === "string") return ["text/plain; charset=utf-8", Buffer.from(body)];
  return ["application/json; charset=utf-8", Buffer.from(JSON.stringify(body))];
}

function fail(
  { logger }: ListenerDeps,
  route: Route | undefined,
  requestId: string,
  response: ServerResponse,
  error: unknown,
): void {
  // The client has gone, or a stream broke off in the middle: there is nobody to tell, or no way to tell it.
  if (response.destroyed || response.headersSent) {
    response.destroy();
    return;
  }
  let answer = failureAnswer(error);
  if (answer === null) {
    logger.error({ error, route: route?.path, requestId }, "HTTP request failed");
    answer = INTERNAL_FAILURE;
  }
  const { status, body, retryAfterSeconds } = answer;
  const sent: SentFailure = { ...body, requestId };
  const page = route?.path === "/" && wantsPage(response.req.headers) ? failurePage(answer) : null;
  send(response, {
    status,
    body: page?.body ?? sent,
    headers: {
      ...page?.headers,
      ...(retryAfterSeconds === null ? {} : { "retry-after": String(retryAfterSeconds) }),
      ...(status === 401 ? { "www-authenticate": CHALLENGE } : {}),
    },
  });
}

/** What came is no HTTP, or its head is too long: there is no request that could be answered in the usual way. */
function answerGarbage(requestId: string, error: Error & { readonly code?: string }, socket: Duplex): void {
  if (error.code === "ECONNRESET" || !socket.writable) {
    socket.destroy();
    return;
  }
  const status = GARBAGE_STATUSES[error.code ?? ""] ?? 400;
  const message = STATUS_CODES[status] ?? "";
  const body = JSON.stringify({
    code: "BAD_REQUEST",
    message,
    retryable: false,
    ambiguous: false,
    requestId,
  });
  const head = [
    `HTTP/1.1 ${status} ${message}`,
    "content-type: application/json; charset=utf-8",
    `content-length: ${body.length}`,
    "connection: close",
    `${REQUEST_ID_HEADER}: ${requestId}`,
  ];
  socket.end(`${head.join("\r\n")}\r\n\r\n${body}`);
}

const GARBAGE_STATUSES: Readonly<Record<string, number>> = {
  HPE_HEADER_OVERFLOW: 431,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};

function splitAtFirst(text: string, mark: string): readonly [string, string] {
  const at = text.indexOf(mark);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + mark.length)];
}
