/**
 * What earlier releases offered is still offered: to programs, people, clients and configuration files.
 */
import * as crema from "crema-node";
import * as client from "crema-node/client";
import * as local from "crema-node/local";
import { expect, it, onTestFinished } from "vitest";
import { FLAGS } from "../../cli/daemon/flags.ts";
import { COMMANDS } from "../../cli/operator/command-line.ts";
import { CREMA_ERROR_CODES } from "../../src/foundation/base/errors.ts";
import { COMMAND_SPECS } from "../../src/servers/redis/command-specs.ts";
import { openHttpDoor } from "../servers/http/http-fixture.ts";
import { runProgram } from "./program-of-0.1.0.ts";
import * as first from "./release-0.1.0.ts";
import * as second from "./release-0.2.0.ts";
import * as third from "./release-0.3.0.ts";
import * as fourth from "./release-0.4.0.ts";
import * as fifth from "./release-0.5.0.ts";
import * as sixth from "./release-0.6.0.ts";
import * as seventh from "./release-0.7.0.ts";

const RELEASES = [
  { release: "0.1.0", ...first },
  { release: "0.2.0", ...second },
  { release: "0.3.0", ...third },
  { release: "0.4.0", ...fourth },
  { release: "0.5.0", ...fifth },
  { release: "0.6.0", ...sixth },
  { release: "0.7.0", ...seventh },
];

it.for(RELEASES)(
  "$release: its exports, options with their defaults, settings, Redis commands and error codes are there",
  (old) => {
    expect(Object.keys(crema)).toEqual(expect.arrayContaining([...old.EXPORTS]));
    expect(crema.DEFAULT_NODE_OPTIONS).toMatchObject(old.OPTIONS);
    expect(Object.keys(FLAGS)).toEqual(expect.arrayContaining([...old.SETTINGS]));
    expect(COMMAND_SPECS.map(({ name }) => name)).toEqual(expect.arrayContaining([...old.REDIS_COMMANDS]));
    expect(CREMA_ERROR_CODES).toEqual(expect.arrayContaining(old.ERROR_CODES));
  },
);

it.for(RELEASES)("$release: its commands are there, with all their flags", (old) => {
  for (const [name, flags] of Object.entries(old.COMMANDS)) {
    const command = COMMANDS.find((each) => each.name === name);
    expect(
      command?.flags.map((flag) => flag.name),
      name,
    ).toEqual(expect.arrayContaining([...flags]));
  }
});

it.for(RELEASES)("$release: its HTTP routes are there", async (old) => {
  const { server, json } = await openHttpDoor();
  const { body } = await json("/no/such/route");
  await server.close();
  expect(body).toMatchObject({ routes: expect.arrayContaining(old.HTTP_ROUTES) });
});

it.for(RELEASES.slice(1))("$release: the methods of nodes and clients are there", (old) => {
  expect(Object.keys(client)).toEqual(expect.arrayContaining([...old.CLIENT_EXPORTS]));
  expect(old.NODE_METHODS.filter((name) => !(name in crema.CremaNode.prototype))).toEqual([]);
  expect(old.CLIENT_METHODS.filter((name) => !(name in client.CremaClient.prototype))).toEqual([]);
});

it.for(RELEASES.slice(2))("$release: the methods of read replicas and embedded stores are there", (old) => {
  expect(Object.keys(local)).toEqual(expect.arrayContaining([...old.LOCAL_EXPORTS]));
  expect(old.LOCAL_METHODS.filter((name) => !(name in local.LocalStore.prototype))).toEqual([]);
  expect(old.REPLICA_METHODS.filter((name) => !(name in crema.CremaReplica.prototype))).toEqual([]);
});

it("0.1.0: every call accepts the options of the others, but no misspelt one", async () => {
  const node = await crema.CremaNode.open({ port: 0, shards: 2 });
  onTestFinished(() => node.close());
  await node.waitUntilReady();
  const calls = [
    (options) => node.put("key", "1", options),
    (options) => node.putWithTtl("key", "1", 60_000, options),
    (options) => node.cas("key", 0, "1", options),
    (options) => node.increment("key", 1, options),
    (options) => node.expire("key", 60_000, options),
    async (options) => node.watch("key", options).return(),
    ...["get", "getBytes", "consistentGet", "consistentGetBytes", "getVersioned", "contains", "delete"].map(
      (name) => (options) => node[name]("key", options),
    ),
    ...["clear", "entryCount", "stats"].map((name) => (options) => node[name](options)),
  ];
  const shared = { ttlMs: 60_000, keepTtl: false, ifAbsent: true, timeoutMs: 5_000, from: {} };
  for (const call of calls) {
    await call(shared);
    await expect(call({ ...shared, ttl: 1 })).rejects.toThrow("unknown option 'ttl'");
  }
  await expect(node.transaction([], shared)).rejects.toThrow("unknown option 'ttlMs'");
  await expect(node.put("key", "1", { ifVersions: {} })).rejects.toThrow("unknown option 'ifVersions'");
});

it("a program written for 0.1.0 compiles, runs, and sees what it saw", async () => {
  const { told, ...saw } = await runProgram();
  expect(told).toEqual(expect.arrayContaining(["ready to serve", "leaving the cluster", "leaving"]));
  expect(saw).toEqual(first.PROGRAM_SAW);
});
