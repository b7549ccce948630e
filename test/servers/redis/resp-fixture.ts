/**
 * A RESP door over a fake request door, on a free port of this machine.
 */

import type { TurnNotes } from "../../../src/foundation/scheduler/turn-watch.ts";
import type { RespLimits } from "../../../src/servers/redis/resp-options.ts";
import {
  openRespServer,
  type RespServer,
  type RespServerOptions,
} from "../../../src/servers/redis/resp-server.ts";
import type { NodeFacts } from "../../../src/servers/redis/server-settings.ts";
import { RespTestClient, type Value } from "../../support/resp-client.ts";
import { FakeAdmin, FakeDoor, type FakeDoorOptions, FakeTuning } from "./fake-door.ts";
import { loneMessages } from "./lone-messages.ts";

export interface LogLine {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly fields: Record<string, unknown>;
  readonly text: string;
}

export interface RespDoorFixture {
  readonly server: RespServer;
  readonly door: FakeDoor;
  readonly admin: FakeAdmin;
  readonly tuning: FakeTuning;
  readonly log: LogLine[];
  connect(): Promise<RespTestClient>;
  /** Asks on a connection kept for this. */
  ask(...args: readonly string[]): Promise<Value>;
  close(): Promise<void>;
}

export interface RespFixtureOptions extends FakeDoorOptions {
  readonly limits?: Partial<RespLimits>;
  readonly facts?: NodeFacts;
  readonly voters?: number;
  readonly port?: number;
  readonly turns?: TurnNotes;
  /** Anything else that the door can be told. */
  readonly more?: Partial<RespServerOptions>;
}

export async function openRespDoor(options: RespFixtureOptions = {}): Promise<RespDoorFixture> {
  const door = new FakeDoor(options);
  const admin = new FakeAdmin(options.voters);
  const tuning = new FakeTuning();
  const log: LogLine[] = [];
  const write = (level: LogLine["level"]) => (fields: object, text: string) =>
    void log.push({ level, fields: fields as Record<string, unknown>, text });
  const server = await openRespServer({
    host: "127.0.0.1",
    port: options.port ?? 0,
    shardApi: door,
    admin,
    tuning,
    ...loneMessages(door),
    cremaVersion: "1.2.3",
    logger: { debug: write("debug"), info: write("info"), warn: write("warn"), error: write("error") },
    ...(options.limits === undefined ? {} : { limits: options.limits }),
    ...(options.facts === undefined ? {} : { facts: options.facts }),
    ...(options.turns === undefined ? {} : { turns: options.turns }),
    ...options.more,
  });
  const clients: RespTestClient[] = [];
  const connect = async (): Promise<RespTestClient> => {
    const client = await RespTestClient.open(server.address.port);
    clients.push(client);
    return client;
  };
  let own: RespTestClient | null = null;
  return {
    server,
    door,
    admin,
    tuning,
    log,
    connect,
    async ask(...args) {
      own ??= await connect();
      return own.ask(...args);
    },
    async close() {
      await server.close({ graceful: false });
      for (const client of clients) client.destroy();
    },
  };
}
