/**
 * What stops a node when its cloud takes the machine back. The scripts run as copies that ask a mock on loopback, never a metadata service.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, it, onTestFinished } from "vitest";
import { ROOT, readSource } from "../architecture/imports.ts";
import { testFolder } from "../integration/durability/backup-process.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { settingsOf } from "./example-settings.ts";

describe("what stops a node when the cloud takes its machine back", () => {
  it.each(["aws", "azure", "gcp"])("%s is a script that ends with the node's unit", (cloud) => {
    const path = `examples/spot/${cloud}`;
    expect(spawnSync("sh", ["-n", `${ROOT}${path}`], { encoding: "utf8" }).stderr).toBe("");
    expect(readSource(path)).toMatch(/^exec systemctl stop crema-node$/m);
  });

  it("leaves the drain no more time than there is", () => {
    const notice = readSource("examples/spot/crema-notice.service");
    const [, aws = "", others = ""] = /CREMA_DRAIN_TIMEOUT=(\w+) on AWS, (\w+) on/.exec(notice) ?? [];
    const drainMs = (value: string) => settingsOf({ CREMA_DRAIN_TIMEOUT: value }).node.drainTimeoutMs;
    expect(drainMs(aws)).toBeLessThan(120_000);
    expect(drainMs(others)).toBeLessThan(30_000);
  });
});

const preempting = (name: string) =>
  JSON.stringify({ Events: [{ EventType: "Preempt", Resources: [name] }] });

/** The page that each script polls, an answer that is no notice, and one that is. */
const CLOUDS = [
  ["aws", "instance-action", "{}", '{"action": "terminate", "time": "2030-01-01T00:00:00Z"}'],
  ["azure", "scheduledevents", preempting("another"), preempting("this-machine")],
  ["gcp", "preempted", "FALSE", "TRUE"],
] as const;

it.skipIf(lacksPrograms("curl", "jq")).each(CLOUDS)(
  "%s stops the node at a notice, and at no other answer",
  async (cloud, page, calm, notice) => {
    const answers: ((response: ServerResponse) => unknown)[] = [
      (response) => response.writeHead(429).end(),
      (response) => response.writeHead(500).end(notice),
      (response) => response.writeHead(302, { location: "/" }).end(),
      (response) => response.destroy(),
      (response) => response.end(),
      (response) => response.end("<html>busy</html>"),
      (response) => response.end(calm),
      (response) => response.end(notice),
    ];
    const mock = createServer(({ url }, response) => {
      if (url?.includes(page)) answers.shift()?.(response);
      else response.end("this-machine");
    });
    await once(mock.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void mock.close());
    const origin = `http://127.0.0.1:${(mock.address() as AddressInfo).port}`;
    const script = readSource(`examples/spot/${cloud}`).replace(
      /^metadata=http:\/\/[^/]+/m,
      `metadata=${origin}`,
    );
    expect(script.match(/https?:\/\/[^/\s]+/g)).toEqual([origin]);
    const folder = await testFolder();
    writeFileSync(join(folder, "systemctl"), '#!/bin/sh\necho "systemctl $*"\n', { mode: 0o755 });
    writeFileSync(join(folder, "sleep"), "#!/bin/sh\n", { mode: 0o755 });
    const env = { PATH: `${folder}:${process.env.PATH}` };
    const child = spawn("sh", ["-c", script], { env, stdio: ["ignore", "pipe", "ignore"] });
    onTestFinished(() => void child.kill());
    expect(await text(child.stdout)).toContain("systemctl stop crema-node");
    expect(answers).toHaveLength(0);
  },
);
