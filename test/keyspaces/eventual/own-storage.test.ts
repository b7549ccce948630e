/** A program that keeps eventual keyspaces where it wants to. */
import { expect, test } from "vitest";
import { CremaNode } from "../../../src/crema-node.ts";
import type { EventualStorage, StoredChange } from "../../../src/keyspaces/eventual/storage.ts";

class MapStorage implements EventualStorage {
  readonly medium: Map<string, Uint8Array>;

  constructor(medium: Map<string, Uint8Array>) {
    this.medium = medium;
  }

  async *load(): AsyncGenerator<readonly [Uint8Array, Uint8Array]> {
    for (const [key, value] of this.medium) yield [Buffer.from(key, "hex"), value];
  }

  async write(changes: readonly StoredChange[]): Promise<void> {
    for (const { key, value } of changes) {
      const name = Buffer.from(key).toString("hex");
      if (value === null) this.medium.delete(name);
      else this.medium.set(name, value);
    }
  }

  async close(): Promise<void> {}
}

test("what a node had is there when it is opened with the same storage", async () => {
  const medium = new Map<string, Uint8Array>();
  const open = (): Promise<CremaNode> =>
    CremaNode.open({ port: 0, shards: 1, drainTimeoutMs: 0 }, { eventualStorage: new MapStorage(medium) });
  const first = await open();
  await first.keyspaces.create("forgotten", { storage: "memory" });
  await first.eventual("kept").put("k", "v");
  await first.eventual("kept").counter("hits").add(4);
  await first.eventual("forgotten").put("k", "v");
  await first.close();
  const second = await open();
  expect(await second.eventual("kept").get("k")).toBe("v");
  expect(await second.eventual("kept").counter("hits").add(1)).toBe(5);
  expect(await second.eventual("forgotten").get("k")).toBeNull();
  await second.close();
}, 60_000);
