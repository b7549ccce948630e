import { MapKeyspace } from "../../src/store/map-keyspace.ts";
import { keyspaceSuite } from "./keyspace.ts";

keyspaceSuite("MapKeyspace", () => new MapKeyspace());
