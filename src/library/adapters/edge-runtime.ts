/**
 * The module that `crema-node/next` and `crema-node/client` resolve to in the edge runtime, which has no sockets. Next.js
 * bundles a site's cache handlers into its middleware and edge routes, so they must load there. They cache nothing, and a
 * revalidation fails rather than get lost. This file must not import any module of Node.js.
 */
export { CremaError } from "../../foundation/base/errors.ts";

function unavailable(what: string): Error {
  return new Error(`Crema cannot ${what} in the edge runtime, which has no sockets; use the Node.js runtime`);
}

async function refuseRevalidation(tags: string | readonly string[]): Promise<void> {
  if (tags.length > 0) throw unavailable("revalidate tags or paths");
}

/** A stub of the client, whose `connect` rejects. */
export const CremaClient = Object.freeze({
  connect: (): Promise<never> => Promise.reject(unavailable("connect")),
});

/** A stub of the handler of `cacheHandler`: every read is a miss. */
export function cremaCacheHandler() {
  return class EdgeCacheHandler {
    readonly get = async (): Promise<null> => null;
    readonly set = async (): Promise<void> => {};
    readonly revalidateTag = refuseRevalidation;
    readonly resetRequestCache = (): void => {};
  };
}

/** A stub of a handler of `cacheHandlers`: every read is a miss. */
export function cremaUseCacheHandler() {
  return {
    get: async (): Promise<undefined> => undefined,
    set: async (): Promise<void> => {},
    refreshTags: async (): Promise<void> => {},
    getExpiration: async (): Promise<number> => 0,
    updateTags: refuseRevalidation,
  };
}
