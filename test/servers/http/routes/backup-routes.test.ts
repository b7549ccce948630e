import { once } from "node:events";
import { request } from "node:http";
import { afterEach, beforeEach, expect, test } from "vitest";
import { replyArray } from "../../../../src/execution/commands/replies/reply-forms.ts";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import { RESTORE_BLOCKS_MAX } from "../../../../src/servers/http/routes/backup-routes.ts";
import { ErrorReply, FAULTS } from "../../../../src/storage/shard/reply.ts";
import { type BackupEntry, encodeBackupBlock } from "../../../../src/streams/backup/format/backup-codec.ts";
import { packLibraries } from "../../../../src/streams/backup/format/backup-libraries.ts";
import {
  blockOf,
  CLUSTER,
  entry,
  OTHER_CLUSTER,
  sectionParts,
} from "../../../streams/backup/format/backup-support.ts";
import { clusterError } from "../../redis/fake-door.ts";
import { type HttpDoorFixture, openHttpDoor } from "../http-fixture.ts";

let fixture: HttpDoorFixture;

beforeEach(async () => {
  fixture = await openHttpDoor({ shards: 4 });
});

afterEach(() => fixture.server.close());

function putBack(entries: readonly BackupEntry[], query = "") {
  const body = Buffer.from(blockOf(0, 0, entries));
  const headers = { "content-type": "application/octet-stream" };
  return fixture.json(`/backup/entries${query}`, { method: "POST", body, headers });
}

/** Value and remaining time of `key`, as `GET /kv` answers them; null when absent. */
async function stored(key: string): Promise<{ value: string; ttlMs: number | null } | null> {
  const response = await fixture.fetch(`/kv/${encodeURIComponent(key)}`);
  if (response.status === 404) return null;
  const ttl = response.headers.get("crema-ttl-ms");
  return { value: await response.text(), ttlMs: ttl === null ? null : Number(ttl) };
}

test("what there is to back up is counted over all shards", async () => {
  await putBack([entry("a", "12"), entry("b", "345"), entry("longer key", "")]);
  expect(await fixture.json("/backup")).toEqual({
    status: 200,
    body: {
      clusterId: null,
      shardCount: 4,
      keys: 3,
      bytes: 17,
      cut: { readsSettings: true, writesSettings: true },
    },
  });
});

test("a cut is streamed as the node gives it", async () => {
  const [first, last] = [Buffer.alloc(100_000, 1), Buffer.of(2)];
  fixture.admin.backups = {
    async sendCut(_kinds, sink) {
      await sink.write(first);
      return last;
    },
  };
  const response = await fixture.fetch("/backup/cut");
  expect(response.status).toBe(200);
  expect(response.headers.get("content-type")).toBe("application/octet-stream");
  expect(Buffer.from(await response.arrayBuffer())).toEqual(Buffer.concat([first, last]));
});

test("a backup that fails before its first byte answers the failure", async () => {
  fixture.admin.backups = {
    sendCut: () => Promise.reject(clusterError("CREMA_NO_LEADER", { retryable: true })),
  };
  expect(await fixture.json("/backup/cut")).toEqual({
    status: 503,
    body: expect.objectContaining({ code: "CREMA_NO_LEADER", retryable: true }),
  });
});

test("a reader that goes away ends the backup", async () => {
  let failure: unknown;
  const sendForever = async (sink) => {
    for (;;) await sink.write(new Uint8Array(100_000));
  };
  fixture.admin.backups = {
    async sendCut(_kinds, sink) {
      await sendForever(sink).catch((error) => {
        failure = error;
      });
      return new Uint8Array(0);
    },
  };
  const outgoing = request(`http://127.0.0.1:${fixture.server.address.port}/backup/cut`).end();
  const [response] = await once(outgoing, "response");
  await once(response, "data");
  response.on("error", () => undefined);
  outgoing.destroy();
  await expect.poll(() => failure).toMatchObject({ code: "CREMA_ABORTED" });
});

test("entries are put back with their values and what is left of their times to live", async () => {
  const binary = "\0\xff\x80";
  const given = [
    entry("plain"),
    entry("expiring", "e", 60_000),
    entry("over", "o", 10_000),
    entry(binary, binary),
  ];
  expect(await putBack(given, "?elapsedMs=20000")).toEqual({
    status: 200,
    body: { written: 3, skipped: 0, expired: 1 },
  });
  expect(await stored("plain")).toEqual({ value: "value of plain", ttlMs: null });
  expect((await stored("expiring"))?.ttlMs).toBeGreaterThan(39_000);
  expect((await stored("expiring"))?.ttlMs).toBeLessThanOrEqual(40_000);
  expect(await stored("over")).toBeNull();
  const written = fixture.door.asked.find(({ what }) => what.type === "set" && what.key === binary);
  expect(written?.what).toMatchObject({ value: binary });
});

test("keys that are there are left alone, or overwritten when asked", async () => {
  await putBack([entry("a", "first", 60_000)]);
  expect((await putBack([entry("a", "second"), entry("b")])).body).toEqual({
    written: 1,
    skipped: 1,
    expired: 0,
  });
  expect(await stored("a")).toMatchObject({ value: "first" });
  const { body } = await putBack([entry("a", "second"), entry("b")], "?existing=overwrite");
  expect(body).toEqual({ written: 2, skipped: 0, expired: 0 });
  expect(await stored("a")).toEqual({ value: "second", ttlMs: null });
});

test("libraries of functions are put back on all shards; those that are there stay, unless they are to be replaced", async () => {
  const library = (name: string, answer: number): string =>
    `#!lua name=${name}\nredis.register_function('${name}', function() return ${answer} end)`;
  const put = (sources: readonly string[], query = "") => {
    const place = { shard: shardId(0), sequence: 0, entries: 0, holdsLibraries: true };
    const body = Buffer.from(encodeBackupBlock({ ...place, packed: packLibraries(sources) }));
    const headers = { "content-type": "application/octet-stream" };
    return fixture.json(`/backup/entries${query}`, { method: "POST", body, headers });
  };
  const known = async (): Promise<unknown> => {
    const { door } = fixture;
    const answers = await Promise.all(
      [0, 1, 2, 3].map((shard) =>
        promisedReply((sink) => door.read(shardId(shard), { type: "libraries" }, "local", 1_000, sink)),
      ),
    );
    expect(new Set(answers.map((answer) => JSON.stringify(answer))).size).toBe(1);
    return replyArray(answers[0] ?? null).map((each) => replyArray(each)[1]);
  };
  const answered = (libraries: number) => ({
    status: 200,
    body: { written: 0, skipped: 0, expired: 0, libraries },
  });
  expect(await put([library("a", 1), library("b", 2)])).toEqual(answered(2));
  expect(await put([library("a", 3), library("c", 3)])).toEqual(answered(1));
  expect(await known()).toEqual([library("a", 1), library("b", 2), library("c", 3)]);
  expect(await put([library("b", 4)], "?existing=overwrite")).toEqual(answered(1));
  expect(await known()).toContain(library("b", 4));
  expect(await put(["no library"])).toMatchObject({ status: 500 });
});

test("a restore that began in another cluster is refused", async () => {
  fixture.admin.clusterId = CLUSTER;
  expect(await putBack([entry("a")], `?cluster=${OTHER_CLUSTER}`)).toMatchObject({
    status: 409,
    body: { code: "CREMA_CLUSTER_MISMATCH", retryable: false },
  });
  expect(await stored("a")).toBeNull();
  expect((await putBack([entry("a")], `?cluster=${CLUSTER}`)).status).toBe(200);
  expect(await fixture.json("/backup")).toMatchObject({ body: { clusterId: CLUSTER, keys: 1 } });
});

test("a block of many keys waits for its answers a few at a time", async () => {
  fixture.door.answers = "shuffled";
  const given = Array.from({ length: 3_000 }, (_, at) => entry(`key:${at}`));
  expect((await putBack(given)).body).toEqual({ written: 3_000, skipped: 0, expired: 0 });
  fixture.door.answers = "held";
  const again = putBack(given, "?existing=overwrite");
  const asked = fixture.door.asked.length;
  while (fixture.door.waiting < 2_048) await new Promise((resolve) => setImmediate(resolve));
  expect(fixture.door.asked.length - asked).toBe(2_048);
  fixture.door.answers = "at-once";
  fixture.door.release();
  expect((await again).body).toMatchObject({ written: 3_000 });
});

test("failures of the moment are met by trying again", async () => {
  let failures = 5;
  fixture.door.failWith(() => {
    if (failures-- <= 0) return null;
    const options = failures % 2 === 0 ? { ambiguous: true } : { retryable: true, retryAfterMs: 5 };
    return clusterError(failures % 2 === 0 ? "CREMA_TIMEOUT" : "CREMA_BUSY", options);
  });
  expect((await putBack([entry("a"), entry("b")])).body).toEqual({ written: 2, skipped: 0, expired: 0 });
  expect(failures).toBeLessThan(0);
});

test("a failure that stays is the answer", async () => {
  fixture.door.failWith(() => clusterError("CREMA_INTERNAL"));
  expect(await putBack([entry("a")])).toMatchObject({ status: 500, body: { code: "CREMA_INTERNAL" } });
});

test("a cluster that is full says so", async () => {
  const write = fixture.door.write.bind(fixture.door);
  fixture.door.write = (shard, command, timeoutMs, sink) => {
    if (command.type === "set" && command.key === "too many")
      sink.reply(new ErrorReply(FAULTS["shard-full"].code));
    else write(shard, command, timeoutMs, sink);
  };
  expect(await putBack([entry("a"), entry("too many"), entry("b")])).toMatchObject({
    status: 507,
    body: { code: "CLUSTER_FULL", retryable: false },
  });
});

test.each([
  ["?existing=ignore", blockOf(0, 0, [])],
  ["?elapsedMs=-1", blockOf(0, 0, [])],
  ["?elapsedMs=1e3", blockOf(0, 0, [])],
  ["?elapsedMs=1&elapsedMs=2", blockOf(0, 0, [])],
  ["", new Uint8Array(0)],
  ["", Buffer.from("nonsense")],
  ["", sectionParts(0, [])[0] ?? new Uint8Array(0)],
  ["", blockOf(0, 0, [entry("a")]).subarray(0, -1)],
])("POST /backup/entries%s with another body (%#) is refused", async (query, body) => {
  const init = {
    method: "POST",
    body: Buffer.from(body),
    headers: { "content-type": "application/octet-stream" },
  };
  expect(await fixture.json(`/backup/entries${query}`, init)).toMatchObject({ status: 400 });
  expect(fixture.door.asked).toEqual([]);
});

test("one block too many is told to come back later", async () => {
  fixture.door.answers = "held";
  const held = Array.from({ length: RESTORE_BLOCKS_MAX }, (_, at) => putBack([entry(`key:${at}`)]));
  while (fixture.door.waiting < RESTORE_BLOCKS_MAX) await new Promise((resolve) => setImmediate(resolve));
  expect(await putBack([entry("a")])).toMatchObject({
    status: 503,
    body: { code: "CREMA_BUSY", retryable: true },
  });
  fixture.door.answers = "at-once";
  fixture.door.release();
  for (const each of held) expect((await each).status).toBe(200);
  expect((await putBack([entry("a")])).status).toBe(200);
});

test("an error that is no error of the cluster is not told to the reader", async () => {
  fixture.admin.backups = { sendCut: () => Promise.reject(new TypeError("secret")) };
  const text = await (await fixture.fetch("/backup/cut")).text();
  expect(text).toContain("CREMA_INTERNAL");
  expect(text).not.toContain("secret");
});

test("a restore raises the versions of all shards above a revision of the backup", async () => {
  const raise = (query: string) =>
    fixture.json(`/backup/counters?${query}`, {
      method: "POST",
      body: "{}",
      headers: { "content-type": "application/json" },
    });
  for (const query of ["revision=-1&takenAtMs=1", "revision=5", "revision=1e99&takenAtMs=1"])
    expect((await raise(query)).status, query).toBe(400);
  expect(await raise("revision=5000&takenAtMs=1")).toEqual({ status: 200, body: { raised: true } });
  const keys = ["a", "b", "c", "d", "e"];
  await putBack(keys.map((key) => entry(key)));
  for (const key of keys) {
    const { headers } = await fixture.fetch(`/kv/${key}`);
    expect(Number(headers.get("etag")?.replaceAll('"', ""))).toBeGreaterThan(5_000 + 2 ** 32);
  }
});
