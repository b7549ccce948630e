/** A small payload cannot expand without bound. */
// @tier main-compute
import { expect, it } from "vitest";
import { sealed } from "../../../src/storage/rdb/dump-footer.ts";
import { dumpOf, restoringFrom } from "../../../src/storage/rdb/dump-payload.ts";
import { librariesFrom } from "../../../src/storage/rdb/libraries-dump.ts";
import { Stream } from "../../../src/storage/store/collections/stream.ts";
import { streamId } from "../../../src/storage/store/collections/stream-id.ts";
import { finish } from "../../../src/storage/store/work.ts";
import { compressed, repeatedList, streamWithName } from "../../fuzz/inputs/dump-payloads.ts";
import { restoredFrom } from "../../support/decoders.ts";

const MEGABYTE = "a".repeat(1_000_000);

it.each([
  ["compressed parts", (count: number) => repeatedList(MEGABYTE, count, false)],
  ["entries that share a name", (count: number) => streamWithName(MEGABYTE, count)],
])("a dump with too many %s is refused", (_, bodyOf) => {
  expect(restoredFrom(sealed(bodyOf(2))).type).toBe("value");
  expect(restoredFrom(sealed(bodyOf(100))).type).toBe("oversized");
});

it("a dump of libraries that expands too far is refused", () => {
  const library = `\xf5${compressed(MEGABYTE)}`;
  expect(librariesFrom(sealed(library))).toHaveLength(1);
  expect(librariesFrom(sealed(library.repeat(100)))).toBeNull();
});

it("a stream entry with 200,000 fields is dumped and restored", () => {
  const stream = new Stream();
  stream.add(streamId(1, 1), Array(400_000).fill("f"));
  expect(restoredFrom(dumpOf(stream)).type).toBe("value");
});

it("each compressed string costs steps, however short it is", () => {
  let steps = 0;
  const charge = (more: number) => {
    steps += more;
  };
  expect(finish(restoringFrom(sealed(repeatedList("aaaa", 300, false)), charge)).type).toBe("value");
  expect(steps).toBeGreaterThan(300 * 100);
});
