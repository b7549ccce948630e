/**
 * Five machines are cut in two, and both sides go on writing an eventual keyspace; when the cut heals all have the same, without anybody's help.
 */
import { expect } from "vitest";
import type { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";
import { Stopwatch, tell } from "./figures.ts";
import { HostFleet } from "./host-fleet.ts";
import { itOnHosts } from "./hosts.ts";

const KEYS = 50;

itOnHosts("two sides of a partition write, and all five nodes are equal after it", async () => {
  const { fleet, nodes } = await HostFleet.start(5, { shards: "2" });
  const [few, , many] = nodes;
  if (few === undefined || many === undefined) throw new Error("five nodes were started");
  await put(few, "both", "before");
  await put(few, "deleted", "before");
  await untilAll(nodes, { both: "before", deleted: "before" });

  fleet.hosts.split([0, 1], [2, 3, 4]);
  for (let key = 0; key < KEYS; key++) {
    await put(few, `few${key}`, String(key));
    await put(many, `many${key}`, String(key));
  }
  await put(many, "both", "by many");
  await put(few, "both", "by few, later");
  const gone = await fetch(urlOf(many, "deleted"), { method: "DELETE" });
  expect(gone.status).toBe(204);
  expect(await valueAt(many, "few0")).toBeNull();
  expect(await valueAt(few, "deleted")).toBe("before");

  fleet.hosts.heal();
  const healed = new Stopwatch();
  const wanted = Object.fromEntries(
    Array.from({ length: KEYS }, (_, key) => [
      [`few${key}`, String(key)],
      [`many${key}`, String(key)],
    ]).flat(),
  );
  await untilAll(nodes, { ...wanted, both: "by few, later", deleted: null });
  tell(`eventual: all five nodes are equal ${healed.ms} ms after the cut healed`);
});

function urlOf(node: NodeProcess, key: string): string {
  return `http://${node.ready.http}/eventual/story/${key}`;
}

async function put(node: NodeProcess, key: string, value: string): Promise<void> {
  const answer = await fetch(urlOf(node, key), { method: "PUT", body: value });
  expect(answer.status).toBe(204);
}

async function valueAt(node: NodeProcess, key: string): Promise<string | null> {
  const answer = await fetch(urlOf(node, key));
  return answer.ok ? await answer.text() : null;
}

/** Every node answers every key so. */
async function untilAll(
  nodes: readonly NodeProcess[],
  wanted: Readonly<Record<string, string | null>>,
): Promise<void> {
  const left = nodes.flatMap((node) => Object.entries(wanted).map(([key, value]) => ({ node, key, value })));
  await waitUntil("all nodes have the same", 30_000, async () => {
    for (let next = left[0]; next !== undefined; next = left[0]) {
      if ((await valueAt(next.node, next.key)) !== next.value) return null;
      left.shift();
    }
    return true;
  });
}
