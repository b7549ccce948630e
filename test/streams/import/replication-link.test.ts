import { randomBytes } from "node:crypto";
import { describe, expect, onTestFinished, test } from "vitest";
import { ReplicationLink } from "../../../src/streams/import/replication-link.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { clientAt, SERVERS, startRedis } from "./redis-process.ts";

const [KEYS, WRITES] = [3, 16];
const VALUE = randomBytes(2 ** 20);

describe.each(SERVERS)("a link to %s", (program) => {
  test.skipIf(lacksPrograms(program))(
    "takes the writes that arrive while the target is busy with the file",
    async () => {
      const { port } = await startRedis(program, {
        "repl-diskless-sync": "yes",
        "repl-backlog-size": "16kb",
      });
      const redis = clientAt(port);
      await redis.config("SET", "client-output-buffer-limit", "replica 6mb 0 0");
      for (let at = 0; at < KEYS; at++) await redis.set(`old${at}`, VALUE);
      const link = await ReplicationLink.open(
        { host: "127.0.0.1", port, user: null, password: null, trust: null, identity: null },
        null,
        new AbortController().signal,
      );
      onTestFinished(() => link.close());
      link.acknowledge(0);
      const waitingBytes = async () =>
        Number(/omem=(\d+)/.exec(await redis.client("LIST", "TYPE", "replica"))[1]);
      for (let at = 0; at < WRITES; at++) {
        await redis.set(`new${at}`, VALUE);
        await expect.poll(waitingBytes, { interval: 10, timeout: 20_000 }).toBeLessThan(3 * VALUE.length);
      }
      let file = "";
      for await (const chunk of link.snapshot()) file += chunk;
      expect(file.split(VALUE.toString("latin1"))).toHaveLength(KEYS + 1);
      const written = [];
      while (written.length < WRITES)
        for (const { args } of await link.commands())
          if (args[2] === VALUE.toString("latin1")) written.push(args[1]);
      expect(written).toEqual(Array.from({ length: WRITES }, (_, at) => `new${at}`));
    },
  );
});
