// @tier main-compute
import { DividedKeyspace } from "../../src/storage/store/engine/divided-keyspace.ts";
import { SegmentKeyspace } from "../../src/storage/store/engine/segment-keyspace.ts";
import { keyspaceSuite } from "./keyspace.ts";

keyspaceSuite("SegmentKeyspace", () => new SegmentKeyspace([1, 2]));
keyspaceSuite(
  "DividedKeyspace",
  () => new DividedKeyspace(new SegmentKeyspace([1, 2]), (key) => key.length % 2 === 1),
);
