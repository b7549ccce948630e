import { onTestFinished, vi } from "vitest";
import { FORMER_KEYS_MAX } from "../../src/foundation/base/stored-versions.ts";
import { ShardState } from "../../src/storage/shard/shard-state.ts";

/** Makes every shard reach the key limit of earlier cluster versions with `keysMax` keys, until the test ends. */
export function lowerFormerKeyLimit(keysMax) {
  const { hasRoomFor } = ShardState.prototype;
  const spy = vi.spyOn(ShardState.prototype, "hasRoomFor").mockImplementation(function (keys) {
    return hasRoomFor.call(this, keys + FORMER_KEYS_MAX - keysMax);
  });
  onTestFinished(() => spy.mockRestore());
}
