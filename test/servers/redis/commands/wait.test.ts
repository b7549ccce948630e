import { describe, expect, test, vi } from "vitest";
import { OK } from "../../../support/resp-client.ts";
import { clusterError } from "../fake-door.ts";
import { refusal, useDoor } from "./use-door.ts";

describe.each([
  [1, 0],
  [2, 1],
  [3, 1],
  [4, 2],
  [5, 2],
])("WAIT with %d voters", (voters, others) => {
  const use = useDoor({ voters });

  test(`answers that ${others} others surely hold what was acknowledged`, async () => {
    expect(await use.ask("WAIT 0 0")).toBe(others);
    expect(await use.ask("WAIT 100 1")).toBe(others);
  });
});

describe("WAIT", () => {
  const use = useDoor({ answers: "at-once" });

  test("waits for the writes before it", async () => {
    use.door.answers = "held";
    const client = await use.connect();
    client.write("SET k v\r\nWAIT 1 0\r\n");
    await expect.poll(() => use.door.waiting).toBe(1);
    use.door.answers = "at-once";
    use.door.release();
    expect(await client.reply()).toEqual(OK);
    expect(await client.reply()).toBe(1);
  });
});

describe("WAIT for more than a majority", () => {
  const use = useDoor({ voters: 3 });
  const blocked = () => expect.poll(() => use.ask("INFO clients")).toContain("blocked_clients:1");

  test("blocks until the last replica has the writes, but not in a transaction", async () => {
    const client = await use.connect();
    client.write("MULTI\r\nWAIT 2 0\r\nEXEC\r\nWAIT 2 0\r\n");
    expect([await client.reply(), await client.reply(), await client.reply()].at(-1)).toEqual([1]);
    await blocked();
    use.admin.followersInStep = 2;
    expect(await client.reply()).toBe(2);
    use.admin.followersInStep = 0;
  });

  test("ends with CLIENT UNBLOCK, and with its connection", async () => {
    const client = await use.connect();
    const id = await client.ask("CLIENT", "ID");
    client.write("WAIT 2 0\r\nWAIT 2 0\r\n");
    await blocked();
    expect([await use.ask(`CLIENT UNBLOCK ${id}`), await client.reply()]).toEqual([1, 1]);
    await blocked();
    client.destroy();
    await expect.poll(() => use.ask("INFO clients")).toContain("blocked_clients:0");
  });

  test("is refused if it could never end", async () => {
    expect(await use.ask("WAIT 3 0")).toEqual(refusal(expect.stringContaining("2 replicas besides")));
  });
});

describe("WAIT on a node that does not know the cluster", () => {
  const use = useDoor();

  test("says so", async () => {
    use.admin.failure = clusterError("CREMA_NOT_READY");
    expect(await use.ask("WAIT 1 0")).toEqual(refusal("CLUSTERDOWN crema_not_ready for a test"));
    use.admin.failure = null;
  });
});

describe.each([
  [{ durable: true }, [1, 1]],
  [{ durable: true, fsync: "interval" }, [0, 0]],
  [{ durable: false }, [0, 0]],
] as const)("WAITAOF on a node with %o", (facts, copies) => {
  const use = useDoor({ facts });

  test("counts only copies that are surely synced", async () => {
    const expected = copies[0] === 1 ? copies : refusal(expect.stringContaining("--fsync always"));
    expect(await use.ask("WAITAOF 0 0 0")).toEqual(copies);
    expect(await use.ask("WAITAOF 0 5 1")).toEqual(expected);
    expect(await use.ask("WAITAOF 1 0 0")).toEqual(
      facts.durable ? expected : refusal(expect.stringContaining("appendonly is disabled")),
    );
    expect(await use.ask("WAITAOF 2 0 0")).toEqual(
      refusal("ERR value is out of range, value must between 0 and 1"),
    );
  });

  test("counts none if the members differ", async () => {
    const status = await use.admin.clusterStatus();
    vi.spyOn(use.admin, "clusterStatus").mockResolvedValueOnce({
      ...status,
      differences: [{ name: "--fsync", values: [] }],
    });
    expect(await use.ask("WAITAOF 0 0 0")).toEqual([0, 0]);
  });
});
