/**
 * A log can hold entries of any cluster version, and each must have the result that it had in the release of that version.
 *
 * The fixture holds logs of one shard as Brotli-compressed JSON. It was recorded with the tree of release 0.8.0, whose Redis server could
 * still write entries of versions 2 to 8. That server ran the commands of the fuzzer's generator, alone and in scripts, and handwritten
 * cases at limits. The built `ShardMachine` of each release applied the entries of its version, and gave the digest and the steps after
 * each entry. The digest includes the last reply. The values are those of the releases, so they must never be updated from this tree.
 */
// @tier full-compute
import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";
import { expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../src/execution/scripts/lua-scripts.ts";
import { logIndex, shardId } from "../../src/foundation/base/ids.ts";
import { ShardMachine } from "../../src/requests/replica/shard-machine.ts";

interface RecordedLog {
  readonly title: string;
  readonly release: string;
  /** The bytes of each entry, as Latin-1. */
  readonly entries: readonly string[];
  readonly digests: readonly string[];
  /** null for release 0.2.0, which has no meter. */
  readonly steps: readonly number[] | null;
}

const LOGS: readonly RecordedLog[] = JSON.parse(
  brotliDecompressSync(readFileSync(new URL("same-results.json.br", import.meta.url))).toString(),
);

it.for(LOGS)("entries keep the results of $release: $title (log %#)", ({ entries, digests, steps }) => {
  const machine = new ShardMachine({ scripts: new LuaScripts(() => shardId(0)), commands: SHARD_COMMANDS });
  for (const [at, entry] of entries.entries()) {
    const [index, data] = [logIndex(at + 1), Buffer.from(entry, "latin1")];
    // Long commands are computed in advance, as on a node.
    machine.prepare(index, data, () => false);
    machine.apply(index, data);
    const what = `entry ${index}: ${entry.replace(/[^ -~]+/g, " ").slice(0, 300)}`;
    expect(machine.cache.digest(), what).toBe(digests[at]);
    if (steps !== null) expect(machine.cache.lastEntrySteps, what).toBe(steps[at]);
  }
});
