/**
 * An HTTP door over a fake request door, on a free port of this machine.
 */

import type { TurnNotes } from "../../../src/foundation/scheduler/turn-watch.ts";
import {
  type HttpServer,
  type HttpServerOptions,
  openHttpServer,
} from "../../../src/servers/http/http-server.ts";
import type { RespStats } from "../../../src/servers/redis/resp-stats.ts";
import { FakeAdmin, FakeDoor, type FakeDoorOptions } from "../redis/fake-door.ts";

export interface HttpFixtureOptions extends FakeDoorOptions {
  readonly respStats?: RespStats;
  readonly heartbeatMs?: number;
  readonly turns?: TurnNotes;
  /** Anything else that the door can be told. */
  readonly more?: Partial<HttpServerOptions>;
}

export interface HttpDoorFixture {
  readonly server: HttpServer;
  readonly door: FakeDoor;
  readonly admin: FakeAdmin;
  readonly warnings: string[];
  fetch(path: string, init?: RequestInit): Promise<Response>;
  json(path: string, init?: RequestInit): Promise<{ readonly status: number; readonly body: unknown }>;
}

export async function openHttpDoor(options: HttpFixtureOptions = {}): Promise<HttpDoorFixture> {
  const door = new FakeDoor(options);
  const admin = new FakeAdmin();
  const warnings: string[] = [];
  const warn = (_fields: object, text: string) => void warnings.push(text);
  const server = await openHttpServer({
    host: "127.0.0.1",
    port: 0,
    shardApi: door,
    admin,
    respStats: options.respStats ?? null,
    logger: { debug() {}, info() {}, warn, error: warn },
    ...(options.heartbeatMs === undefined ? {} : { heartbeatMs: options.heartbeatMs }),
    ...(options.turns === undefined ? {} : { turns: options.turns }),
    ...options.more,
  });
  const base = `http://127.0.0.1:${server.address.port}`;
  const ask = (path: string, init?: RequestInit) => fetch(base + path, init);
  return {
    server,
    door,
    admin,
    warnings,
    fetch: ask,
    async json(path, init) {
      const response = await ask(path, init);
      return { status: response.status, body: await response.json() };
    },
  };
}
