import { resolve } from "node:path";

export default {
  cacheHandler: resolve("cache-handler.mjs"),
  cacheHandlers: { default: resolve("use-cache-handler.mjs") },
  cacheMaxMemorySize: 0,
  cacheComponents: process.env.SITE === "components",
  turbopack: { root: process.env.PACKAGE_ROOT },
  experimental: { cpus: 1 },
};
