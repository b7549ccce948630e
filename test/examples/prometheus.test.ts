/** Prometheus itself evaluates examples/monitoring/alerts.yaml: a server that scrapes real nodes, and `promtool` for the rules that wait minutes. */
// @tier long
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { stringify } from "yaml";
import { PROBLEM_KINDS, type ProblemKind, problem } from "../../src/servers/admin/problems.ts";
import { problemMetricsText } from "../../src/servers/http/problem-metrics.ts";
import { ROOT } from "../architecture/imports.ts";
import { testFolder } from "../integration/durability/backup-process.ts";
import { freePorts, TestCluster } from "../integration/harness.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { RespClient } from "../support/resp-client.ts";
import { SCRAPER_RULES } from "./alert-rules.ts";

const RULES = `${ROOT}examples/monitoring/alerts.yaml`;
const KINDS = Object.keys(PROBLEM_KINDS) as ProblemKind[];
const LIMIT_MS = 30_000;

/** Starts a server on loopback that scrapes `targets`. Returns a function that calls its API. */
async function startPrometheus(targets: readonly string[]) {
  const folder = await testFolder();
  const [port] = await freePorts(1);
  const configuration = {
    global: { scrape_interval: "2s", scrape_timeout: "2s", evaluation_interval: "500ms" },
    rule_files: [RULES],
    scrape_configs: [{ job_name: "crema", static_configs: [{ targets }] }],
  };
  writeFileSync(join(folder, "prometheus.yaml"), stringify(configuration));
  const flags = ["--config.file=prometheus.yaml", "--storage.tsdb.path=data"];
  const server = spawn("prometheus", [...flags, `--web.listen-address=127.0.0.1:${port}`], {
    cwd: folder,
    stdio: ["ignore", "ignore", "pipe"],
  });
  let log = "";
  server.stderr.on("data", (chunk) => (log += chunk));
  const exited = once(server, "exit");
  onTestFinished(async () => {
    server.kill("SIGKILL");
    await exited;
  });
  await waitUntil("Prometheus is ready", LIMIT_MS, () => {
    if (server.exitCode !== null) throw new Error(log);
    return log.includes("Server is ready");
  });
  return async (path: string) => (await (await fetch(`http://127.0.0.1:${port}/api/v1/${path}`)).json()).data;
}

describe.skipIf(lacksPrograms("prometheus", "promtool"))("the alert rules", () => {
  it("are all evaluated by a server that scrapes a cluster, and fire when it evicts", async () => {
    const nodes = await new TestCluster().start(3, { "max-entries": "1000", eviction: "lru" });
    // The third member is not scraped, and only it will have a problem.
    const api = await startPrometheus(nodes.slice(0, 2).map(({ ready }) => ready.http));
    const alertsIn = async (state: string) =>
      (await api("alerts")).alerts.filter((alert) => alert.state === state);
    const redis = await RespClient.open(nodes[2].respPort);
    onTestFinished(() => redis.close());
    await Promise.all(Array.from({ length: 900 }, (_, key) => redis.ask("SET", `key:${key}`, "value")));

    await waitUntil("a rule has seen both nodes", LIMIT_MS, async () =>
      (await alertsIn("pending")).some(({ labels }) => labels.alertname === "CremaMemberMissing"),
    );
    // A busy test machine does pause processes.
    const firing = async () =>
      (await alertsIn("firing")).filter(({ labels }) => labels.alertname !== "CremaProcessPauses");
    expect(await firing()).toEqual([]);

    expect(await redis.ask("CONFIG", "SET", "max-entries", "300")).toBe("OK");
    const { name, address } = (await nodes[2].status()).members.find(({ self }) => self);
    const node = name || address;
    const alert = await waitUntil(
      "the alert fires",
      LIMIT_MS,
      async () =>
        (await firing()).find(
          ({ labels }) => labels.alertname === "CremaMassEviction" && labels.node === node,
        ) ?? null,
    );
    expect(alert.annotations.summary).toBe(`Eviction has suddenly shrunk the data of a node: ${node}`);

    const [{ rules }] = (await api("rules")).groups;
    expect(rules.map(({ name, health }) => [name, health])).toEqual(
      [...Object.values(PROBLEM_KINDS), ...SCRAPER_RULES].map(({ alert }) => [alert, "ok"]),
    );
  });

  it("each fire for their own cause and for no other, and resolve afterwards", async () => {
    const labels = 'job="crema",instance="a:7980"';
    // One sample a minute: the cause lasts for 20 minutes.
    const ofProblems = KINDS.map((kind) => {
      const text = problemMetricsText([problem(kind, "", ["b"])], [], "crema_");
      const [, sample] = /^crema_problems\{(.*)\} 1$/m.exec(text);
      return [PROBLEM_KINDS[kind].alert, { [`crema_problems{${labels},${sample}}`]: "1x20 stale" }] as const;
    });
    const ofScraper = {
      CremaNobodyReady: { [`crema_ready{${labels}}`]: "0x20 1x40" },
      CremaMemberMissing: { [`crema_cluster_machines{${labels}}`]: "2x20 1x40", [`up{${labels}}`]: "1x60" },
      CremaMapBehind: {
        [`crema_cluster_map_version{${labels}}`]: "1x20 2x40",
        'crema_cluster_map_version{job="crema",instance="b:7980"}': "2x60",
      },
      CremaRestarts: { [`crema_process_start_time_seconds{${labels}}`]: "1+1x20 21x40" },
      CremaFileDescriptors: {
        [`crema_process_open_fds{${labels}}`]: "90x20 10x40",
        [`crema_process_max_fds{${labels}}`]: "100x60",
      },
    };
    expect(Object.keys(ofScraper)).toEqual(SCRAPER_RULES.map(({ alert }) => alert));
    const expr = 'count by (alertname) (ALERTS{alertstate="firing"})';
    const tests = [...ofProblems, ...Object.entries(ofScraper)].map(([alert, series]) => {
      const expected = alert === "CremaNobodyReady" ? [alert, "CremaNodeNotReady"] : [alert];
      const samples = expected.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 }));
      return {
        name: alert,
        interval: "1m",
        input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
        promql_expr_test: [
          { expr, eval_time: "20m", exp_samples: samples },
          { expr, eval_time: "55m", exp_samples: [] },
        ],
      };
    });
    const file = join(await testFolder(), "rules.test.yaml");
    writeFileSync(file, stringify({ rule_files: [RULES], evaluation_interval: "1m", tests }));
    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });
    expect([status, stdout + stderr]).toEqual([0, expect.stringContaining("SUCCESS")]);
  });
});
