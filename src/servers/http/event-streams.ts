/**
 * `/events`: every event of the node as one line of JSON, as it happens, to any number of readers up to a limit. A
 * reader that falls behind is cut off: it would otherwise hold what it does not read in this process' memory.
 */

import type { ServerResponse } from "node:http";
import type { AdminApi } from "../admin/admin-api.ts";
import type { Logger } from "../redis/logger.ts";

/** Readers at once. */
export const EVENT_STREAMS_MAX = 64;
/** Bytes one reader may be behind. */
const BEHIND_BYTES_MAX = 1024 * 1024;

/** The open streams of `/events`. */
export class EventStreams {
  readonly #admin: AdminApi;
  readonly #logger: Logger;
  readonly #heartbeatMs: number;
  /** Each with whether its reader still may. */
  readonly #open = new Map<ServerResponse, () => boolean>();
  #stopListening: (() => void) | null = null;
  #heartbeat: NodeJS.Timeout | null = null;

  /** Every `heartbeatMs` each reader gets a line, so that both ends notice a dead connection. */
  constructor(admin: AdminApi, logger: Logger, heartbeatMs: number) {
    this.#admin = admin;
    this.#logger = logger;
    this.#heartbeatMs = heartbeatMs;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Takes `response` over until its reader or this node goes, or `mayGoOn` says no. The first line is a heartbeat. */
  add(response: ServerResponse, mayGoOn: () => boolean): void {
    response.writeHead(200, {
      "content-type": "application/x-ndjson; charset=utf-8",
      "cache-control": "no-store",
      "x-accel-buffering": "no",
    });
    this.#open.set(response, mayGoOn);
    response.on("close", () => this.#remove(response));
    response.on("error", (error) => this.#logger.debug({ error }, "event stream failed"));
    this.#stopListening ??= this.#admin.onEvent((event) => this.#broadcast(event));
    this.#heartbeat ??= setInterval(() => this.#broadcast(heartbeat()), this.#heartbeatMs);
    response.write(lineOf(heartbeat()));
  }

  /** Ends all streams. */
  close(): void {
    for (const response of this.#open.keys()) response.end();
    this.#stop();
  }

  #broadcast(event: object): void {
    const line = lineOf(event);
    for (const [response, mayGoOn] of this.#open) {
      if (!mayGoOn()) {
        response.destroy();
      } else if (response.writableLength + line.length > BEHIND_BYTES_MAX) {
        this.#logger.warn(
          { behindBytes: response.writableLength },
          "closed an event stream whose client is not reading",
        );
        response.destroy();
      } else {
        response.write(line);
      }
    }
  }

  #remove(response: ServerResponse): void {
    this.#open.delete(response);
    if (this.#open.size === 0) this.#stop();
  }

  #stop(): void {
    this.#stopListening?.();
    this.#stopListening = null;
    if (this.#heartbeat !== null) clearInterval(this.#heartbeat);
    this.#heartbeat = null;
  }
}

function heartbeat(): object {
  return { type: "heartbeat", wallMs: Date.now() };
}

function lineOf(event: object): string {
  return `${JSON.stringify(event)}\n`;
}
