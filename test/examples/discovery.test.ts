/** The script in `examples/discovery`, with a stand-in for `hcloud`. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { lacksPrograms } from "../support/requirements.ts";

function runWithHcloud(script: string) {
  const folder = mkdtempSync(join(tmpdir(), "crema-hetzner-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, "hcloud"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const env = { PATH: `${folder}${delimiter}${process.env.PATH}` };
  return spawnSync("examples/discovery/hetzner", ["crema=production"], { env, encoding: "utf8" });
}

describe.skipIf(lacksPrograms("jq"))("the Hetzner script", () => {
  it("prints the private address of each server that has the label and a private network", () => {
    const servers = [[{ ip: "10.0.0.2" }], [], [{ ip: "10.0.0.3" }]].map((nets) => ({ private_net: nets }));
    const run = runWithHcloud(`[ "$4" = crema=production ] && echo '${JSON.stringify(servers)}'`);
    expect(run).toMatchObject({ status: 0, stdout: "10.0.0.2\n10.0.0.3\n" });
  });

  it("fails when hcloud fails, so that an outage is not taken for an empty list", () => {
    expect(runWithHcloud("exit 3")).toMatchObject({ status: 3, stdout: "" });
  });
});
