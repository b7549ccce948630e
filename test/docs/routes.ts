/** What a node answers over HTTP, for tests of what is said about it. */
import { RouteTable } from "../../src/http/http-route.ts";
import { allRoutes } from "../../src/http/http-server.ts";
import type { HttpServices } from "../../src/http/http-services.ts";

export const ROUTES = new RouteTable(allRoutes({ shardApi: {}, admin: {} } as unknown as HttpServices));
