/**
 * Cache handlers for Next.js 16. All servers of a site share one cache, and a revalidation on one server applies to all
 * at once.
 *
 * The edge runtime gets `edge-runtime.ts` instead.
 */
export { cremaCacheHandler, type PageCacheHandler } from "./next-pages.ts";
export type { NextCacheOptions } from "./next-site.ts";
export { cremaUseCacheHandler, type UseCacheEntry, type UseCacheHandler } from "./next-use-cache.ts";
