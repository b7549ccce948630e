/** What the last release offers is still offered: to programs, people, clients and configuration files. */
import * as crema from "crema-node";
import * as client from "crema-node/client";
import * as local from "crema-node/local";
import { expect, it } from "vitest";
import { FLAGS } from "../../cli/daemon/flags.ts";
import { COMMANDS } from "../../cli/operator/command-line.ts";
import { CREMA_ERROR_CODES } from "../../src/foundation/base/errors.ts";
import { COMMAND_SPECS } from "../../src/servers/redis/command-specs.ts";
import { TestCluster } from "../integration/harness.ts";
import { importFrom, LAST_RELEASE, oldRelease } from "./old-release.ts";
import { runProgram } from "./program-of-0.1.0.ts";

/** The defaults that the changelog lists as changed. */
const CHANGED_DEFAULTS = { splitSizeBytes: 4 * 2 ** 30 };
/** The routes that the changelog lists as removed. */
const REMOVED_ROUTES = [];

const including = (names) => expect.arrayContaining([...names]);
const namesOf = (list) => list.map(({ name }) => name);

it(`the exports of ${LAST_RELEASE} are there, with the methods of their classes`, async (context) => {
  const entries = { "src/index": crema, "src/client-index": client, "src/library/local/index": local };
  for (const [file, current] of Object.entries(entries)) {
    const old = await importFrom(oldRelease(context), file);
    expect(Object.keys(current)).toEqual(including(Object.keys(old)));
    for (const [name, { prototype }] of Object.entries(old))
      for (let kind = prototype; kind != null; kind = Object.getPrototypeOf(kind))
        expect(
          Object.getOwnPropertyNames(kind).filter((method) => !(method in current[name].prototype)),
        ).toEqual([]);
  }
});

it("its defaults, settings, Redis commands, error codes and commands are there", async (context) => {
  const old = async (file, name) => (await importFrom(oldRelease(context), file))[name];
  expect(crema.DEFAULT_NODE_OPTIONS).toMatchObject({
    ...(await old("src/index", "DEFAULT_NODE_OPTIONS")),
    ...CHANGED_DEFAULTS,
  });
  expect(Object.keys(FLAGS)).toEqual(including(Object.keys(await old("cli/daemon/flags", "FLAGS"))));
  expect(namesOf(COMMAND_SPECS)).toEqual(
    including(namesOf(await old("src/servers/redis/command-specs", "COMMAND_SPECS"))),
  );
  expect(CREMA_ERROR_CODES).toEqual(including(await old("src/foundation/base/errors", "CREMA_ERROR_CODES")));
  for (const { name, flags } of await old("cli/operator/command-line", "COMMANDS"))
    expect(namesOf(COMMANDS.find((each) => each.name === name).flags), name).toEqual(
      including(namesOf(flags)),
    );
});

it("its HTTP routes are there", async (context) => {
  const cluster = new TestCluster();
  const [old, current] = await Promise.all(
    [oldRelease(context), undefined].map(async (folder) => {
      const { http } = await cluster.launch({}, [], [], folder).untilReady();
      return (await (await fetch(`http://${http}/no/such/route`)).json()).routes;
    }),
  );
  expect(old.filter((route) => !current.includes(route))).toEqual(REMOVED_ROUTES);
});

const BYTES = new Uint8Array([1, 2, 3]);

/** What the program in `program-of-0.1.0.ts` saw, run on that release. */
const PROGRAM_SAW = {
  put: true,
  change: ["put", "user:1", "Alice"],
  found: "Alice",
  cas: [true, null],
  local: ["Bob", BYTES, "Bob", BYTES],
  consistent: ["Bob", BYTES],
  sums: [1, 3],
  refused: ["CREMA_WRONG_TYPE", false, false],
  expire: [true, true, true, false],
  keys: [3, 2, 3, 3],
  self: ["program", "alive", "a", true],
  ids: true,
  doors: ["127.0.0.1", "127.0.0.1"],
  status: [2, 3, true, 0, true],
  leaders: true,
  ready: null,
  stop: "it is the only node: without it nothing is served",
  rebalance: [false, 0],
  plan: [[], null, []],
  metrics: true,
  parsed: [{ host: "::1", port: 7_946 }, { type: "interval", intervalMs: 50 }, null],
};

it("a program written for 0.1.0 compiles, runs, and sees what it saw", async () => {
  const { told, ...saw } = await runProgram();
  expect(told).toEqual(expect.arrayContaining(["ready to serve", "leaving the cluster", "leaving"]));
  expect(saw).toEqual(PROGRAM_SAW);
});
