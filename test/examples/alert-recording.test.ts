/**
 * Records the figures in `examples/monitoring/alerts.test.yaml`: what Prometheus scrapes from three durable nodes that
 * start together, are joined by a fourth, and then lose two at once. Takes two minutes, and is only needed when an alert
 * looks at a figure that was not recorded:
 *
 *   RECORD_ALERTS=yes npx vitest run test/examples/alert-recording.test.ts
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parseDocument } from "yaml";
import { ROOT, readSource } from "../architecture/imports.ts";
import { testFolder } from "../integration/durability/backup-process.ts";
import { DEFAULT_TIMING, freePorts, TestCluster } from "../integration/harness.ts";
import type { NodeProcess } from "../integration/node-process.ts";

const FILE = "examples/monitoring/alerts.test.yaml";
const INTERVAL_MS = 5_000;
/** Scrapes: when the fourth node starts, when two are killed, and the last one. */
const JOIN_AT = 4;
const LOSS_AT = 14;
const END_AT = 20;
/** How long nothing changes behind each recording: longer than any alert looks back or waits. */
const REST = (60 * 60_000) / INTERVAL_MS;
/** The second test begins so many scrapes before the loss. */
const LEAD = 6;

/** The samples of one series, `null` where there was none. */
type Samples = (string | null)[];

it.runIf(process.env.RECORD_ALERTS === "yes")("records a start, a join and a lost majority", async () => {
  const wanted = new Set(readSource("examples/monitoring/alerts.yaml").match(/\bcrema_\w+/g));
  const ports = await freePorts(8);
  const seed = ports
    .slice(0, 3)
    .map((port) => `127.0.0.1:${port}`)
    .join(",");
  const folder = await testFolder();
  const cluster = new TestCluster(DEFAULT_TIMING);
  const start = (member: number): NodeProcess =>
    cluster.launch({
      port: String(ports[member]),
      "http-port": String(ports[member + 4]),
      "data-dir": join(folder, String(member)),
      name: "abcd"[member] ?? "",
      seed,
    });
  const nodes = [0, 1, 2].map(start);
  const series = new Map<string, Samples>();
  for (let at = 0; at <= END_AT; at++) {
    if (at === JOIN_AT) nodes.push(start(3));
    if (at === LOSS_AT) await Promise.all(nodes.slice(1, 3).map((node) => node.kill()));
    const next = new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    for (const [member] of nodes.entries()) {
      const http = `http://127.0.0.1:${ports[member + 4]}`;
      const page = await textAt(`${http}/metrics`, {}, INTERVAL_MS);
      const instance = `{instance="${"abcd"[member]}:7980", job="crema"}`;
      sample(series, `up${instance}`, at, page === null ? "0" : "1");
      const samples = (page ?? "").matchAll(/^(crema_\w+)(?:\{(.*)\})? (\S+)$/gm);
      for (const [, name = "", labels, value = ""] of samples) {
        // A kind of problem that is absent would only lengthen the file.
        if (!wanted.has(name) || (name === "crema_problems" && value === "0")) continue;
        const all = labels === undefined ? instance : instance.replace("}", `, ${labels}}`);
        sample(series, `${name}${all}`, at, value);
      }
      // Some load, whose failures are figures, too.
      for (let key = 0; key < 5; key++)
        await textAt(`${http}/kv/key-${key}`, { method: "PUT", body: "value" });
    }
    await next;
  }
  const document = parseDocument(readSource(FILE));
  for (const [test, from, to] of [
    [0, 0, LOSS_AT - 1],
    [1, LOSS_AT - LEAD, END_AT],
  ] as const)
    document.setIn(["tests", test, "input_series"], document.createNode(inputSeries(series, from, to)));
  writeFileSync(`${ROOT}${FILE}`, document.toString({ lineWidth: 0 }));
  expect(series.size).toBeGreaterThan(4 * wanted.size - 1);
});

/** null when nobody answers. */
async function textAt(url: string, init: RequestInit, timeoutMs = INTERVAL_MS / 50): Promise<string | null> {
  try {
    return await (await fetch(url, { ...init, signal: AbortSignal.timeout(timeoutMs) })).text();
  } catch {
    return null;
  }
}

function sample(series: Map<string, Samples>, name: string, at: number, value: string): void {
  const samples = series.get(name) ?? [];
  series.set(name, samples);
  samples[at] = value;
}

/** As promtool reads it: `2+0x3` is 2 four times, `_` no sample, `stale` the end of a series whose target is gone. */
function inputSeries(series: ReadonlyMap<string, Samples>, from: number, to: number) {
  return [...series].sort().flatMap(([name, samples]) => {
    const runs: { value: string; times: number }[] = [];
    for (let at = from; at <= to; at++) {
      const before = runs.at(-1);
      const hasEnded = before !== undefined && !["_", "stale"].includes(before.value);
      const value = samples[at] ?? (hasEnded ? "stale" : "_");
      if (before?.value === value) before.times++;
      else runs.push({ value, times: 1 });
    }
    const last = runs.at(-1);
    if (last === undefined || runs.every(({ value }) => value === "_")) return [];
    last.times += REST;
    const values = runs.map(({ value, times }) => {
      if (times === 1) return value;
      if (value === "_") return `_x${times}`;
      return value === "stale" ? `stale _x${times - 1}` : `${value}+0x${times - 1}`;
    });
    return [{ series: name, values: values.join(" ") }];
  });
}
