// @tier full-timing
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { lacksPrograms } from "../../support/requirements.ts";

const ACCOUNTS = Array.from({ length: 40 }, (_, at) => `account:${at}`);

function connect(options: object): Redis {
  const redis = new Redis({ ...options, maxRetriesPerRequest: 100 }).on("error", () => undefined);
  onTestFinished(() => redis.disconnect());
  return redis;
}

it.skipIf(lacksPrograms("redis-server", "redis-cli"))(
  "redis-cli --rdb splits no transaction, and keeps large collections whole",
  async () => {
    const node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, shards: 8 });
    onTestFinished(() => node.close());
    const port = node.respAddress?.port;
    const source = connect({ host: "127.0.0.1", port });
    const members = Array.from({ length: 20_000 }, (_, at) => `member ${at}`);
    for (const key of ["a", "b", "c", "log"]) await source.rpush(key, ...members);
    await source.set("ttl", "1", "EX", 600);
    await source.function("LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)");
    let isOver = false;
    const transfers = (async () => {
      for (let at = 0; !isOver; at++) {
        const transfer = source.multi().decrby("bank", ACCOUNTS.length).incr("count").rpush("log", at);
        for (const key of ACCOUNTS) transfer.incr(key);
        await transfer.exec();
      }
    })();
    const folder = await testFolder();
    await promisify(execFile)("redis-cli", ["-p", String(port), "--rdb", join(folder, "dump.rdb")]).finally(
      () => {
        isOver = true;
      },
    );
    await transfers;

    const path = join(folder, "socket");
    const server = spawn("redis-server", ["--port", "0", "--unixsocket", path, "--dir", folder], {
      stdio: "ignore",
    });
    const exited = once(server, "exit");
    onTestFinished(async () => {
      server.kill("SIGKILL");
      await exited;
    });
    const copy = connect({ path });
    const [count = 0, ...balances] = (await copy.mget("count", "bank", ...ACCOUNTS)).map(Number);
    expect(count).toBeGreaterThan(0);
    expect(balances).toEqual([-count * ACCOUNTS.length, ...ACCOUNTS.map(() => count)]);
    expect(await copy.llen("log")).toBe(members.length + count);
    for (const key of ["a", "b", "c"]) expect(await copy.lrange(key, 0, -1)).toEqual(members);
    expect(await copy.ttl("ttl")).toBeGreaterThan(500);
    expect(await copy.fcall("one", 0)).toBe(1);
  },
);
