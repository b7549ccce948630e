import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { resolveDaemonSettings } from "../../../cli/daemon/settings.ts";
import { planWorkers } from "../../../cli/workers/worker-plan.ts";
import { Supervisor } from "../../../src/runtime/run/workers/supervisor.ts";
import { autoWorkerCount } from "../../../src/runtime/run/workers/worker-count.ts";
import { workerOptions } from "../../../src/runtime/run/workers/worker-options.ts";
import { machineInfo } from "../../../src/servers/redis/workers/machine-info.ts";

const GIB = 2 ** 30;

describe("the number of workers", () => {
  const v2 = { "/proc/self/cgroup": "0::/pods/one\n" };
  const v1 = {
    "/proc/self/cgroup": "4:memory:/host\n3:cpu,cpuacct:/host\n",
    "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
  };

  it.each([
    ["the cores", 8, 64, {}, 8],
    ["the memory", 8, 1.5, {}, 3],
    ["the most there can be", 96, 256, {}, 32],
    ["no quota", 8, 64, { ...v2, "/sys/fs/cgroup/pods/one/cpu.max": "max 100000\n" }, 8],
    ["whole cores of a quota", 8, 64, { ...v2, "/sys/fs/cgroup/pods/one/cpu.max": "250000 100000\n" }, 2],
    ["a quota above its group", 8, 64, { ...v2, "/sys/fs/cgroup/pods/cpu.max": "50000 100000\n" }, 1],
    ["a quota of cgroup v1", 8, 64, { ...v1, "/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "300000\n" }, 3],
    ["no quota of cgroup v1", 8, 64, { ...v1, "/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n" }, 8],
  ])("auto follows %s", (_, cores, gibibytes, files, count) => {
    expect(
      autoWorkerCount({ cores, memoryBytes: gibibytes * GIB, read: (path) => files[path] ?? null }),
    ).toBe(count);
  });

  const plan = async (line: string) =>
    planWorkers(resolveDaemonSettings({ argv: line.split(" "), environment: {}, onTerminal: false }));

  it.each([
    ["--workers 0", "--workers: '0' is neither auto nor an integer 1 .. 32"],
    ["--workers 33", "'33' is neither"],
    ["--workers 1.5", "'1.5' is neither"],
    ["--workers 2 --replica-of a:7946", "--workers does not apply to a read replica"],
    [
      "--workers 3 --port 6378",
      "3 workers use the cluster ports 6378 to 6380, which include --resp-port 6380",
    ],
    ["--workers 2 --advertise a:65535", "2 workers need 2 ports from 65535"],
  ])("%s is refused", (line, message) => expect(plan(line)).rejects.toThrow(message));

  it("one worker needs no parent", async () => {
    expect([await plan("--workers 1"), await plan("--workers 2")]).toEqual([null, { count: 2, stored: [] }]);
  });
});

it("a further worker has the next ports, a folder of its own and a part of the bandwidth, and only joins", () => {
  const given = {
    port: 7000,
    advertise: "[::1]:8000",
    dataDir: "data",
    seeds: ["k8s:app=crema"],
    snapshotBytesPerSecondMax: GIB,
  };
  expect(workerOptions(given, { number: 3, count: 4, boundPort: null, siblings: ["a:8000"] })).toMatchObject({
    port: 7002,
    advertise: "[::1]:8002",
    dataDir: expect.stringMatching(/^data.workers.3$/),
    seeds: ["a:8000"],
    bootstrap: "never",
    snapshotBytesPerSecondMax: GIB / 4,
  });
});

it("INFO adds neither the ratios of workers nor the memory of their machine", () => {
  const memory = (used: number, peak: number, share: string) =>
    `# Memory\r\nused_memory:${used}\r\nused_memory_peak:${peak}\r\nused_memory_peak_perc:${share}\r\ntotal_system_memory:64\r\n`;
  expect(machineInfo(memory(1, 1, "100.00%"), [memory(1, 3, "33.33%")], String)).toBe(memory(2, 4, "50.00%"));
});

it("INFO adds counters, and keeps settings", () => {
  const own =
    "# Server\r\nprocess_id:7\r\n\r\n# Memory\r\nused_memory:1\r\nused_memory_human:1B\r\nmaxmemory:9\r\n\r\n# Commandstats\r\ncmdstat_get:calls=1,usec=4,usec_per_call=4.00\r\n";
  const other =
    "# Memory\r\nused_memory:2\r\nused_memory_human:2B\r\nmaxmemory:9\r\n\r\n# Commandstats\r\ncmdstat_get:calls=3,usec=6,usec_per_call=2.00\r\ncmdstat_set:calls=1\r\n";
  expect(machineInfo(own, [other], (bytes) => `${bytes}B`)).toBe(
    "# Server\r\nprocess_id:7\r\n\r\n# Memory\r\nused_memory:3\r\nused_memory_human:3B\r\nmaxmemory:9\r\n\r\n# Commandstats\r\ncmdstat_get:calls=4,usec=10,usec_per_call=2.50\r\ncmdstat_set:calls=1\r\n",
  );
});

describe("the parent", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** A supervisor of two workers whose processes do what the test says. */
  function supervise() {
    const started = [];
    const onReady = vi.fn();
    const start = (launch, { onMessage, onExit }) => {
      const state = {
        machine: "m",
        nodeId: `id-${started.length}`,
        address: `a:${launch.number}`,
        boundPort: launch.number,
      };
      const worker = {
        launch,
        got: [],
        say: onMessage,
        report: (changes = {}) =>
          onMessage({
            type: "state",
            state: {
              ...state,
              membership: "named",
              isListening: true,
              notReadyReason: null,
              notServingReason: null,
              gaveWay: null,
              ...changes,
            },
          }),
        exit: (code = null) => onExit({ code, signal: code === null ? "SIGKILL" : null }),
        send: (message) => worker.got.push(message),
        kill: vi.fn(),
        machine: () => worker.got.findLast(({ type }) => type === "machine").state,
      };
      started.push(worker);
      return worker;
    };
    const supervisor = new Supervisor({
      options: { seeds: ["seed"] },
      count: 2,
      stored: [],
      start,
      log: () => {},
      onReady,
    });
    return { supervisor, started, onReady };
  }

  function running() {
    const made = supervise();
    made.started[0].report();
    made.started[1].report();
    return made;
  }

  it("starts a further worker only when the map names the machine, and is ready when all are", () => {
    const { started, onReady } = supervise();
    started[0].report({ membership: "unnamed" });
    expect(started).toHaveLength(1);
    started[0].report();
    expect(started[0].machine().notReadyReason).toBe("worker 2 is starting");
    expect(onReady).not.toHaveBeenCalled();
    started[1].report();
    expect([started[0].machine().notReadyReason, onReady.mock.calls.length]).toEqual([null, 1]);
    started[1].report({ notReadyReason: "disk full" });
    expect(started[0].machine().notReadyReason).toBe("worker 2: disk full");
  });

  it("serves when all workers do, although they have never been ready", () => {
    const { started } = supervise();
    const unready = { notReadyReason: "a shard is down" };
    started[0].report(unready);
    expect(started[0].machine().notServingReason).toBe("worker 2 is starting");
    started[1].report({ ...unready, notServingReason: "copying" });
    expect(started[0].machine().notServingReason).toBe("worker 2: copying");
    started[1].report(unready);
    expect(started[0].machine().notServingReason).toBeNull();
  });

  it("doubles the pause before each restart up to 30 s, while the machine stays ready", () => {
    const { started } = running();
    for (const pauseMs of [100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000]) {
      const count = started.length;
      started.at(-1).exit(1);
      expect(started[0].machine()).toMatchObject({
        notReadyReason: null,
        problems: ["worker 2 is not running"],
      });
      vi.advanceTimersByTime(pauseMs - 1);
      expect(started).toHaveLength(count);
      vi.advanceTimersByTime(1);
      expect(started).toHaveLength(count + 1);
      started[0].report();
    }
  });

  it("lets a first worker without a disk only join, and leaves the recovery with one worker", () => {
    const { started } = running();
    started[0].exit();
    vi.advanceTimersByTime(100);
    expect(started[2].launch).toMatchObject({
      machine: "m",
      listens: "when-ready",
      options: { seeds: ["a:2", "seed"], bootstrap: "never" },
    });
    started[2].report();
    expect([started[1].machine().lost, started[2].machine().lost]).toEqual([["id-0"], []]);
  });

  it("kills a worker that is silent for a minute", () => {
    const { started } = running();
    vi.advanceTimersByTime(59_000);
    started[0].report();
    vi.advanceTimersByTime(1_000);
    expect(started.map(({ kill }) => kill.mock.calls.length)).toEqual([0, 1]);
  });

  it("lets no worker close before all have released their clients", async () => {
    const { supervisor, started } = running();
    const proceeded = () => started.map(({ got }) => got.some(({ type }) => type === "proceed"));
    supervisor.stop();
    started[0].say({ type: "reached", step: "clients-released" });
    expect(proceeded()).toEqual([false, false]);
    started[1].say({ type: "reached", step: "clients-released" });
    expect(proceeded()).toEqual([true, true]);
    started[0].exit(0);
    started[1].exit();
    expect([await supervisor.ended, started.length]).toEqual([1, 2]);
  });
});
