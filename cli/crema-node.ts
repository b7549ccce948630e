#!/usr/bin/env node
/**
 * The server: one node of a crema cluster, in one process or as the parent of workers. `crema-node --help` tells the rest.
 */
import { stayWarm } from "./daemon/stay-warm.ts";

stayWarm();
// A static import would be compiled first, which already starts V8's memory reducer.
await (await import("./daemon/start.ts")).start();
