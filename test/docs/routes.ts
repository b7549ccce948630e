/** What a node answers over HTTP, for tests of what is said about it. */
import { RouteTable } from "../../src/servers/http/http-route.ts";
import { allRoutes } from "../../src/servers/http/http-server.ts";
import type { HttpServices } from "../../src/servers/http/http-services.ts";

export const ROUTES = new RouteTable(allRoutes({ shardApi: {}, admin: {} } as unknown as HttpServices));
