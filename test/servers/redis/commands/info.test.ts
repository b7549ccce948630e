import { describe, expect, onTestFinished, test } from "vitest";
import { clusterError } from "../fake-door.ts";
import { useDoor } from "./use-door.ts";

const use = useDoor();

async function field(section: string, name: string): Promise<string | undefined> {
  const text = (await use.ask(`INFO ${section}`)) as string;
  return new RegExp(`^${name}:(.*)\r$`, "m").exec(text)?.[1];
}

describe("INFO", () => {
  test("has its sections in Redis' form", async () => {
    const text = (await use.ask("INFO")) as string;
    expect(text.match(/^# \w+\r$/gm)).toEqual(
      [
        "Server",
        "Clients",
        "Memory",
        "Persistence",
        "Stats",
        "Replication",
        "CPU",
        "Modules",
        "Errorstats",
        "Cluster",
        "Keyspace",
      ].map((title) => `# ${title}\r`),
    );
    for (const line of text.split("\r\n")) expect(line).toMatch(/^(# \w+|\w+:.*|)$/);
    expect(((await use.ask("INFO everything")) as string).includes("# Commandstats")).toBe(true);
    expect(((await use.ask("INFO cpu server")) as string).match(/^#/gm)?.length).toBe(2);
  });

  test("has what exporters for dashboards look for", async () => {
    expect(await field("clients", "blocked_clients")).toBe("0");
    use.admin.counters.cache_commands_applied_total = 42;
    expect(await field("replication", "master_repl_offset")).toBe("42");
  });

  test("says that the node is loading while it belongs to no cluster", async () => {
    expect(await field("persistence", "loading")).toBe("0");
    const { door } = use;
    const value = door.shardMap;
    const get = (): never => {
      throw clusterError("CREMA_NOT_READY");
    };
    Object.defineProperty(door, "shardMap", { configurable: true, get });
    onTestFinished(() => void Object.defineProperty(door, "shardMap", { configurable: true, value }));
    expect(await field("persistence", "loading")).toBe("1");
    expect(await use.ask("INFO")).toContain("crema_keys:unknown");
  });

  test("tells who it is", async () => {
    expect(await field("server", "crema_version")).toBe("1.2.3");
    expect(await field("server", "tcp_port")).toBe(String(use.fixture.server.address.port));
    expect(await field("server", "process_id")).toBe(String(process.pid));
  });

  test("counts what happens", async () => {
    await use.ask("CONFIG RESETSTAT");
    for (let n = 0; n < 5; n++) await use.ask("GET k");
    await use.ask("GET");
    await use.ask("NOSUCH");
    expect(await field("commandstats", "cmdstat_get")).toMatch(
      /^calls=5,usec=[1-9]\d*,usec_per_call=[\d.]+,rejected_calls=1,failed_calls=0$/,
    );
    expect(await field("errorstats", "crema_errors")).toBe("refused=2,failed=0");
    expect(await field("errorstats", "errorstat_ERR")).toBe("count=2");
    expect(Number(await field("stats", "total_net_input_bytes"))).toBeGreaterThan(100);
    expect(Number(await field("memory", "allocator_allocated"))).toBeGreaterThan(1_000_000);
    for (const name of ["instantaneous_input_kbps", "instantaneous_output_kbps"])
      expect(Number(await field("stats", name))).toBeGreaterThan(0);
  });

  test("counts as used only the memory that maxmemory limits", async () => {
    const used = () =>
      Promise.all(["", "_peak", "_peak_perc"].map((end) => field("memory", `used_memory${end}`)));
    expect(await used()).toEqual(["0", "0", "0.00%"]);
    use.admin.gauges.cache_accounted_bytes = 4_000;
    expect(await used()).toEqual(["4000", "4000", "100.00%"]);
    use.admin.gauges.cache_accounted_bytes = 1_000;
    expect(await used()).toEqual(["1000", "4000", "25.00%"]);
  });

  test.each([
    ["aof_last_write_status", "disk_full"],
    ["rdb_last_bgsave_status", "backup_failing"],
  ])("has %s:err during %s", async (name, gauge) => {
    use.admin.gauges[gauge] = 1;
    expect(await field("persistence", name)).toBe("err");
    use.admin.gauges[gauge] = 0;
    expect(await field("persistence", name)).toBe("ok");
  });

  test("tells what went for want of room and of use, and what the limits are", async () => {
    Object.assign(use.admin.counters, {
      cache_evictions_total: 7,
      cache_expirations_total: 3,
      cache_idle_expirations_total: 2,
      capacity_writes_refused_total: 4,
    });
    expect(await field("stats", "evicted_keys")).toBe("7");
    expect(await field("stats", "expired_keys")).toBe("3");
    expect(await field("stats", "crema_idle_expired_keys")).toBe("2");
    expect(await field("stats", "crema_writes_refused_for_room")).toBe("4");
    expect(await field("memory", "maxmemory")).toBe("0");
    expect(await field("memory", "maxmemory_policy")).toBe("noeviction");
  });

  test("counts the keys of all shards, and says when it cannot", async () => {
    expect(await field("keyspace", "db0")).toBeUndefined();
    for (let n = 0; n < 9; n++) await use.ask(`SET k${n} v`);
    expect(await field("keyspace", "db0")).toBe("keys=9,expires=0,avg_ttl=0");
    use.door.failWith((_, shard) => (shard === 1 ? clusterError("CREMA_NO_LEADER") : null));
    expect(await field("keyspace", "crema_keys")).toBe("unknown");
  });

  test("tells whether the node is ready", async () => {
    expect(await field("cluster", "crema_ready")).toBe("1");
    use.admin.notReady = "because";
    expect(await field("cluster", "crema_ready")).toBe("0");
    use.admin.notReady = null;
  });
});
