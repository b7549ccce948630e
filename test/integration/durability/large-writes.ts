/** Overwrites a few keys with values that are large enough for payload files, and remembers what each key may hold. */
import { createHash } from "node:crypto";
import { expect } from "vitest";
import { RespClient } from "../../support/resp-client.ts";
import { Load, type Outcome } from "../load.ts";

const VALUE_BYTES = 100_000;

function valueAt(version: number): string {
  const filler = createHash("shake256", { outputLength: VALUE_BYTES / 2 }).update(`${version}`);
  return `${version}:${filler.digest("hex")}`;
}

export class LargeWrites extends Load {
  #version = 0;
  /** The last acknowledged version of each key, and all versions whose outcome is unknown. */
  readonly #keys = new Map<string, { acknowledged: number | null; unknown: number[] }>();

  protected next(worker: number, lane: number): readonly string[] {
    return ["SET", `large:${worker}:${lane}`, valueAt(++this.#version)];
  }

  protected done(_worker: number, _lane: number, [, key, value]: readonly string[], outcome: Outcome): void {
    const versions = this.#keys.getOrInsert(key, { acknowledged: null, unknown: [] });
    if (outcome.type === "acknowledged") versions.acknowledged = Number.parseInt(value, 10);
    if (outcome.type === "unknown") versions.unknown.push(Number.parseInt(value, 10));
  }

  async expectKept(port: number): Promise<void> {
    const client = await RespClient.open(port);
    expect(this.#keys.size).toBeGreaterThan(0);
    for (const [key, { acknowledged, unknown }] of this.#keys) {
      const value = await client.ask("GET", key);
      const version = value === null ? null : Number.parseInt(value, 10);
      expect([acknowledged, ...unknown], key).toContain(version);
      expect(version === null || value === valueAt(version), `${key} is whole`).toBe(true);
    }
    client.close();
  }
}
