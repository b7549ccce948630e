/** `GET /changes`: the change stream as JSON Lines, one batch per line. */
import type { ServerResponse } from "node:http";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ChangeOptions, ExportFeed } from "../../../streams/changes/change-feed.ts";
import { drained } from "../../redis/change-backpressure.ts";
import { badRequest, failureAnswer, HttpFailure, INTERNAL_FAILURE } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";

export const CHANGE_FEEDS_MAX = 64;
const NUMBERS = new Set(["batchRecords", "batchBytes", "batchDelayMs", "heartbeatMs"]);

export function changeRoutes({ admin, changeFeeds, logger }: HttpServices): readonly Route[] {
  const open = (request: HttpRequest, options: ChangeOptions): ExportFeed => {
    if (changeFeeds.size >= CHANGE_FEEDS_MAX)
      throw new HttpFailure(
        503,
        "TOO_MANY_STREAMS",
        `too many open change feeds (limit ${CHANGE_FEEDS_MAX})`,
      );
    try {
      return admin.openChanges(options, request.caller.readRights);
    } catch (error) {
      if (error instanceof TypeError || error instanceof RangeError) throw badRequest(error.message);
      throw error instanceof CremaError && !error.retryable
        ? new HttpFailure(409, error.code, error.message)
        : error;
    }
  };
  const run = (request: HttpRequest): null => {
    const { response, caller } = request;
    const options = optionsOf(request);
    const slowsWriters = options.slowWriters === true;
    const ended = new AbortController();
    caller.guard(
      response,
      () => caller.checkChanges(slowsWriters),
      (error) => ended.abort(error),
    );
    const feed = open(request, { ...options, signal: ended.signal });
    changeFeeds.add(response);
    response.on("close", () => {
      changeFeeds.delete(response);
      ended.abort();
    });
    response.on("error", (error) => logger.debug({ error }, "change feed failed"));
    send(feed, response, slowsWriters, ended.signal).catch((failure: unknown) => {
      if (response.destroyed) return;
      const error: unknown = ended.signal.reason ?? failure;
      const answer = failureAnswer(error);
      if (answer === null) logger.error({ error }, "change feed failed");
      response.end(`${JSON.stringify({ error: (answer ?? INTERNAL_FAILURE).body })}\n`);
    });
    return null;
  };
  return [{ method: "GET", path: "/changes", right: "sync", streams: true, run }];
}

/** Parses the query string. Values that have the wrong type are passed on, and refused with the other invalid options. */
function optionsOf({ response }: HttpRequest): ChangeOptions {
  const query = new URL(response.req.url ?? "", "http://node").searchParams;
  const entries = [...new Set(query.keys())].map((name) => {
    const values = query.getAll(name);
    const [value = ""] = values;
    if (name === "prefix") return [name, values];
    if (name === "signal") throw badRequest("unknown option 'signal'");
    if (values.length > 1) throw badRequest(`${name} is given more than once`);
    if (NUMBERS.has(name)) return [name, /^\d+$/.test(value) ? Number(value) : value];
    return [name, name === "slowWriters" && /^(true|false)$/.test(value) ? value === "true" : value];
  });
  return Object.fromEntries(entries);
}

async function send(
  feed: ExportFeed,
  response: ServerResponse,
  slowsWriters: boolean,
  ended: AbortSignal,
): Promise<void> {
  response.writeHead(200, {
    "content-type": "application/x-ndjson; charset=utf-8",
    "cache-control": "no-store",
    "x-accel-buffering": "no",
  });
  response.flushHeaders();
  for await (const batch of feed) {
    ended.throwIfAborted();
    const line = `${JSON.stringify(batch)}\n`;
    if (!response.write(line)) await drained(response, feed, ended, slowsWriters);
  }
}
