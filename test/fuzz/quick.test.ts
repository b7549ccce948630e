/** The quick run: fixed seeds of every target, in child processes as in the long run. */
import { fileURLToPath } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { lacks } from "../support/requirements.ts";
import { hasRedis72 } from "./redis-process.ts";
import { loadTarget, quickSeedsOf, targetNames } from "./target.ts";
import { TargetProcess } from "./target-process.ts";

const FUZZ = fileURLToPath(new URL("./", import.meta.url));

function processOf(folder: string, target: { name: string; heapMb?: number }, hangMs?: number) {
  const child = new TargetProcess(`${FUZZ}${folder}`, target, hangMs);
  onTestFinished(() => child.close());
  return child;
}

describe("the fuzzer", () => {
  it.each(targetNames(`${FUZZ}targets`))("finds nothing in %s", async (name) => {
    // Without Redis 7.2 these targets still run, but compare nothing with it.
    if (name === "redis-server" || name === "lua") lacks("redis-server 7.2", hasRedis72());
    const target = await loadTarget(`${FUZZ}targets`, name);
    const child = processOf("targets", target);
    for (const seed of quickSeedsOf(target)) {
      const finding = await child.run(seed);
      if (finding !== null)
        expect.fail(`${finding}\nreplay: npm run fuzz -- --target ${name} --seed ${seed}`);
    }
  });

  it("reports an exception, a crash and heap exhaustion, and continues", async () => {
    const child = processOf("faulty-targets", { name: "faulty", heapMb: 32 });
    expect(await child.run(1)).toContain("wrong result");
    expect(await child.run(2)).toContain("crash: the process ended with code 7");
    expect(await child.run(3)).toContain("heap exhausted");
    expect(await child.run(5)).toBeNull();
  });

  it("reports a hang", async () => {
    expect(await processOf("faulty-targets", { name: "faulty" }, 100).run(4)).toContain("hang");
  });
});
