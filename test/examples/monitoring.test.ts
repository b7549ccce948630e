/**
 * What `examples/monitoring` and the documents say of figures is true of a real node: each is there, with these labels. And every
 * alert is explained.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { passwordOfSecret } from "../../cli/operator/secret-password.ts";
import { CremaReplica } from "../../src/index.ts";
import { PROBLEM_KINDS } from "../../src/servers/admin/problems.ts";
import { METRIC_TEXTS } from "../../src/servers/http/metric-texts.ts";
import { ROOT, readSource } from "../architecture/imports.ts";
import { metricsPage } from "../architecture/metrics-page.ts";
import { DOCUMENTS } from "../docs/markdown.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { newKey } from "../support/secret-file.ts";
import { alertRules, withAlertTable } from "./alert-rules.ts";
import { settingsOf } from "./example-settings.ts";
import { readYaml } from "./read-yaml.ts";

interface Alert {
  readonly alert: string;
  readonly expr: string;
}

interface Dashboard {
  readonly templating: { readonly list: readonly { readonly definition?: string }[] };
  readonly panels: readonly {
    readonly title: string;
    readonly targets: readonly { readonly expr: string }[];
  }[];
}

const FOLDER = "examples/monitoring";
const [rules] = readYaml(readSource(`${FOLDER}/alerts.yaml`)) as unknown as readonly {
  readonly groups: readonly { readonly rules: readonly Alert[] }[];
}[];
const alerts = rules?.groups.flatMap((group) => group.rules) ?? [];
const [configuration] = readYaml(readSource(`${FOLDER}/prometheus.yaml`)) as unknown as readonly {
  readonly rule_files: readonly string[];
  readonly scrape_configs: readonly {
    readonly job_name: string;
    readonly basic_auth: { readonly username: string; readonly password_file: string };
  }[];
}[];
const dashboard: Dashboard = JSON.parse(readSource(`${FOLDER}/dashboard.json`));

/** `/metrics` of a durable node: text, and the labels of each sample by its name. */
let page = "";
const samples = new Map<string, Readonly<Record<string, string>>[]>();

beforeAll(async () => {
  const folder = mkdtempSync(join(tmpdir(), "crema-monitoring-"));
  const secret = join(folder, "cluster.key");
  writeFileSync(secret, newKey(), { mode: 0o600 });
  const node = new NodeProcess("node", { "data-dir": join(folder, "data"), "secret-file": secret });
  const user = configuration?.scrape_configs[0]?.basic_auth.username;
  const password = passwordOfSecret({ CREMA_SECRET_FILE: secret });
  node.authorization = `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
  await node.untilReady();
  // The second time it tells of the first request, too.
  for (let time = 0; time < 2; time++) page = await node.httpText("/metrics");
  const replica = await CremaReplica.open({
    replicaOf: [node.ready.cluster],
    secretFile: secret,
    httpPort: 0,
  });
  const headers = { authorization: node.authorization };
  const ofReplica = await (
    await fetch(`http://127.0.0.1:${replica.httpAddress.port}/metrics`, { headers })
  ).text();
  page += ofReplica.match(/^(?:# \w+ )?crema_read_replica_.*\n/gm).join("");
  await replica.close();
  await node.kill();
  rmSync(folder, { recursive: true, force: true });
  for (const [, name = "", labels = ""] of page.matchAll(/^(\w+)(?:\{(.*)\})? \S+$/gm)) {
    const found = [...labels.matchAll(/(\w+)="([^"]*)"/g)].map(([, label, value]) => [label, value]);
    samples.set(name, [...(samples.get(name) ?? []), Object.fromEntries(found)]);
  }
});

/** Labels that Prometheus adds to what it scrapes. */
const ADDED = ["job", "instance"];

/** What `expression` looks at and a node does not tell. */
function unknownIn(expression: string): readonly string[] {
  const selectors = [...expression.matchAll(/\b(crema_\w+)(?:\{([^}]*)\})?/g)];
  if (selectors.length === 0 && !/\bup\b/.test(expression)) return [`nothing in ${expression}`];
  const groupedBy = [...expression.matchAll(/\bby ?\(([^)]*)\)/g)].flatMap(([, labels = ""]) =>
    labels.split(/, ?/),
  );
  return selectors.flatMap(([selector, name = "", matchers = ""]) => {
    const wanted = [...matchers.matchAll(/(\w+)(=~?)"([^"]*)"/g)].filter(
      ([, label = ""]) => !ADDED.includes(label),
    );
    const isTold = samples.get(name)?.some(
      (labels) =>
        groupedBy.every((label) => ADDED.includes(label) || label in labels) &&
        wanted.every(([, label = "", operator, value = ""]) => {
          const told = labels[label];
          if (told === undefined) return false;
          return operator === "=" ? told === value : new RegExp(`^(?:${value})$`).test(told);
        }),
    );
    return isTold === true ? [] : [selector];
  });
}

describe("/metrics", () => {
  it("explains each figure of Crema's own, and no other", () => {
    const told = [...page.matchAll(/^# HELP crema_(\S+)/gm)].map(([, name = ""]) => name);
    const own = told.filter((name) => !/^(process|nodejs)_/.test(name));
    expect(own.sort()).toEqual(Object.keys(METRIC_TEXTS).sort());
  });

  it("is what docs/reference/metrics.md describes", async () => {
    await expect(metricsPage(page)).toMatchFileSnapshot(`${ROOT}docs/reference/metrics.md`);
  });

  it("has the figures that the documents name", () => {
    const told = new Set([...page.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name));
    const text = DOCUMENTS.map(readSource).join("\n");
    const named = [...text.matchAll(/`(crema_\w+)/g)].map(([, name]) => name);
    expect(named.length).toBeGreaterThan(alerts.length);
    expect(named.filter((name) => !told.has(name))).toEqual([]);
  });
});

describe("the alerts", () => {
  it("look at figures that a node tells", () => {
    expect(alerts.flatMap(({ expr }) => expr.split(" or on() ").flatMap(unknownIn))).toEqual([]);
  });

  it("are generated from the kinds of problems, each under a name of its own", async () => {
    // A Helm chart can read only its own files.
    for (const folder of [FOLDER, "examples/kubernetes/chart"])
      await expect(alertRules()).toMatchFileSnapshot(`${ROOT}${folder}/alerts.yaml`);
    expect(new Set(alerts.map(({ alert }) => alert)).size).toBe(alerts.length);
  });

  it("are explained in docs/reference/status.md, each of them", () => {
    const explained = [...readSource("docs/reference/status.md").matchAll(/^\| `(Crema\w+)` \|([^|]*)\|/gm)];
    expect(explained.map(([, name]) => name)).toEqual(alerts.map(({ alert }) => alert));
    expect(explained.flatMap(([, , kind = ""]) => kind.trim() || [])).toEqual(
      Object.entries(PROBLEM_KINDS).map(([kind, { isNote }]) => `\`${kind}\`${isNote ? " (note)" : ""}`),
    );
  });

  it("have their meaning and remedy in the manual", async () => {
    const file = "docs/reference/status.md";
    await expect(withAlertTable(readSource(file))).toMatchFileSnapshot(ROOT + file);
  });

  it("fire when they should on the figures of a real fleet", ({ skip }) => {
    if (lacksPrograms("promtool")) skip();
    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", "alerts.test.yaml"], {
      cwd: `${ROOT}${FOLDER}`,
      encoding: "utf8",
    });
    expect([status, stdout + stderr]).toEqual([0, expect.stringContaining("SUCCESS")]);
  });
});

describe("the dashboard", () => {
  it("shows figures that a node tells", () => {
    const expressions = [
      ...dashboard.panels.flatMap(({ targets }) => targets.map(({ expr }) => expr)),
      ...dashboard.templating.list.flatMap(({ definition }) => definition ?? []),
    ];
    expect(expressions.length).toBeGreaterThan(dashboard.panels.length);
    expect(expressions.flatMap((expression) => unknownIn(expression))).toEqual([]);
  });
});

describe("the scrape configuration", () => {
  it("asks the HTTP port of nodes under the name that alerts expect, and reads the alerts", () => {
    const text = readSource(`${FOLDER}/prometheus.yaml`);
    expect(configuration).toMatchObject({
      rule_files: ["alerts.yaml"],
      scrape_configs: [{ job_name: "crema" }],
    });
    expect(text).toContain(` /dev/stdin ${configuration?.scrape_configs[0]?.basic_auth.password_file}\n`);
    const ports = [...(text + readSource(`${FOLDER}/nodes.yaml`)).matchAll(/(?:example:|port: )(\d+)/g)];
    expect(ports.length).toBeGreaterThan(0);
    expect(new Set(ports.map(([, port]) => Number(port)))).toEqual(new Set([settingsOf({}).node.httpPort]));
  });
});

it("a selector that no node answers is found", () => {
  expect(unknownIn('rate(crema_reads_total{job="crema"}[5m])')).toEqual([]);
  expect(
    unknownIn('sum by (le, family) (crema_resp_command_duration_seconds_bucket{family=~"read|write"})'),
  ).toEqual([]);
  for (const wrong of [
    "crema_reeds_total",
    'crema_reads_total{family="read"}',
    'crema_resp_commands_total{command="got"}',
  ])
    expect(unknownIn(wrong)).toEqual([wrong]);
  expect(unknownIn("sum by (family) (crema_ready)")).toEqual(["crema_ready"]);
});
