/**
 * What of express-session is used here. It comes without types; programs in TypeScript have those of `@types/express-session`.
 */
declare module "express-session" {
  import type { EventEmitter } from "node:events";

  export interface SessionData {
    cookie: { expires?: Date | null | undefined };
  }

  export abstract class Store extends EventEmitter {
    createSession(request: unknown, data: SessionData): SessionData;
  }
}
