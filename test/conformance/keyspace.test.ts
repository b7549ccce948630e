import { SegmentKeyspace } from "../../src/store/engine/segment-keyspace.ts";
import { keyspaceSuite } from "./keyspace.ts";

keyspaceSuite("SegmentKeyspace", () => new SegmentKeyspace([1, 2]));
