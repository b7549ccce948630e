/**
 * Libraries that use Redis and are tried on a cluster. The page `docs/reference/libraries.md` says the same, which a test compares.
 * `.ci/install` installs them.
 */
import { join } from "node:path";
import { ROOT } from "../architecture/imports.ts";

export const PROGRAMS = join(ROOT, "test/ecosystem/programs");

export interface Library {
  readonly name: string;
  /** In `programs/`. */
  readonly program: string;
  /** Beside an address, in the words of the page. */
  readonly needs: string;
}

const NOTHING = "nothing";

export const LIBRARIES: readonly Library[] = Object.freeze([
  { name: "bullmq", program: "bullmq.mjs", needs: NOTHING },
  { name: "bull", program: "bull.mjs", needs: NOTHING },
  { name: "bee-queue", program: "bee-queue.mjs", needs: NOTHING },
  { name: "node-resque", program: "node-resque.mjs", needs: NOTHING },
  { name: "rq", program: "python/rq_jobs.py", needs: NOTHING },
  { name: "celery", program: "python/celery_tasks.py", needs: NOTHING },
  { name: "arq", program: "python/arq_jobs.py", needs: NOTHING },
  { name: "keyv", program: "keyv.mjs", needs: NOTHING },
  { name: "cache-manager", program: "cache-manager.mjs", needs: NOTHING },
  { name: "cacheable", program: "cacheable.mjs", needs: NOTHING },
  { name: "bentocache", program: "bentocache.mjs", needs: NOTHING },
  { name: "async-cache-dedupe", program: "async-cache-dedupe.mjs", needs: NOTHING },
  {
    name: "@neshca/cache-handler",
    program: "nextjs/cache-handler.mjs",
    needs: "the handler `redis-strings`",
  },
  { name: "django", program: "python/django_caches.py", needs: NOTHING },
  { name: "django-redis", program: "python/django_caches.py", needs: NOTHING },
  { name: "connect-redis", program: "connect-redis.mjs", needs: NOTHING },
  { name: "redis-om", program: "redis-om.mjs", needs: '`dataStructure: "HASH"`; there is no search' },
  { name: "redlock", program: "redlock.mjs", needs: "one client, not several: a cluster is one Redis" },
  { name: "redis-semaphore", program: "redis-semaphore.mjs", needs: NOTHING },
  { name: "rate-limiter-flexible", program: "rate-limiter-flexible.mjs", needs: NOTHING },
  { name: "rate-limit-redis", program: "rate-limit-redis.mjs", needs: NOTHING },
  { name: "@fastify/rate-limit", program: "fastify-rate-limit.mjs", needs: NOTHING },
  { name: "@nest-lab/throttler-storage-redis", program: "nestjs-throttler.mjs", needs: NOTHING },
  { name: "@socket.io/redis-adapter", program: "socket.io-redis-adapter.mjs", needs: NOTHING },
  { name: "@socket.io/redis-streams-adapter", program: "redis-streams-adapter.mjs", needs: NOTHING },
  { name: "@socket.io/redis-emitter", program: "socket.io-redis-emitter.mjs", needs: NOTHING },
  { name: "@nestjs/microservices", program: "nestjs-microservices.mjs", needs: NOTHING },
  { name: "mqemitter-redis", program: "mqemitter-redis.mjs", needs: NOTHING },
  { name: "graphql-redis-subscriptions", program: "graphql-redis-subscriptions.mjs", needs: NOTHING },
  { name: "centrifuge", program: "go/centrifuge.go", needs: "Sentinel, or the setting for `rueidis`" },
  { name: "rueidis", program: "go/rueidis.go", needs: NOTHING },
]);
