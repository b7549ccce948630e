/** Bugs that Redis clients, watches and near caches reveal. */
import type { Edit, Mutant } from "./mutant.ts";

function mutant(name: string, what: string, world: string, edit: Edit, checker = "redis"): Mutant {
  return { name, what, edits: [edit], world, caughtBy: [checker] };
}

export const REDIS_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "read-sees-later-script",
    "A script does not wait for the reads before it, so a pipelined GET sees what it writes.",
    "redis",
    {
      file: "src/servers/redis/pipeline/connection-order.ts",
      find: "return last === path || followsCommand;",
      replace: 'return last === path || last === "read" || followsCommand;',
    },
  ),
  mutant(
    "watch-misses-a-brief-key",
    "Creating a key leaves its absence mark, so EXEC succeeds once the key has been deleted again.",
    "redis",
    { file: "src/storage/shard/shard-state.ts", find: "    this.absences.end(key);\n", replace: "" },
  ),
  mutant(
    "step-limit-leaves-half-a-script",
    "A script that exceeds the step limit keeps the writes that it has made.",
    "redis",
    {
      file: "src/execution/scripts/lua-scripts.ts",
      find: "undo(rolledBack(text))",
      replace: "interpreter.steps < 0 ? rolledBack(text) : undo(rolledBack(text))",
    },
  ),
  mutant("write-overtakes-read", "A write does not wait for the reads before it.", "redis", {
    file: "src/servers/redis/pipeline/connection-order.ts",
    find: 'if (path === "log") return followsCommand;',
    replace: 'if (path === "log") return followsCommand || last === "read";',
  }),
  mutant(
    "local-read-overtakes-write",
    "The local replica answers a read although an earlier write of its connection is unanswered.",
    "redis",
    {
      file: "src/servers/redis/byte-path/byte-path.ts",
      find: 'if (path === "local-read") return this.#readNearest',
      replace: "if (isLocal) return this.#readNearest",
    },
  ),
  mutant(
    "logged-arguments-are-misread",
    "A command that runs from its log entry takes its key for its first member.",
    "redis",
    {
      file: "src/storage/shard/execution/encoded-call.ts",
      find: "    return readLatin1(this.#data, start, this.end - start);\n",
      replace:
        "    const from = this.count === 3 ? this.#keyAt : start;\n" +
        "    return readLatin1(this.#data, from, this.end - from);\n",
    },
  ),
  mutant(
    "reply-written-early",
    "A reply is written when its entry is applied, although an earlier request of its connection is unanswered.",
    "redis",
    {
      file: "src/servers/redis/pipeline/request-queue.ts",
      find: "    if (request === this.oldest || this.oldest?.isOutdated === true) this.advance();\n",
      replace:
        "    const first = this.oldest;\n" +
        "    if (request.source !== undefined && first?.next === request && first.form === request.form) {\n" +
        "      first.next = request.next;\n" +
        "      request.next = first;\n" +
        "      this.oldest = request;\n" +
        "      if (this.#tail === request) this.#tail = first;\n" +
        "    }\n" +
        "    if (request === this.oldest || this.oldest?.isOutdated === true) this.advance();\n",
    },
  ),
  mutant(
    "write-overtakes-a-locked-one",
    "A write follows an earlier one through their lane, and passes it while that one waits for a key lock.",
    "stalled-batches",
    {
      file: "src/servers/redis/pipeline/connection-order.ts",
      find: "map?.count === 1 || sequence === NO_SHARD",
      replace: "map !== null || sequence === NO_SHARD",
    },
    "scenario",
  ),
  mutant(
    "copied-reply-overtakes",
    "A value is copied to the output although an earlier request of its connection, on another shard, is unanswered.",
    "redis",
    {
      file: "src/servers/redis/byte-path/byte-path.ts",
      find: "this.queue.oldest !== request",
      replace: "this.queue.oldest === null",
    },
  ),
  mutant(
    "pipelined-transaction-spans-shards",
    "A request on several shards runs beside the later requests of its connection, which overtake it.",
    "redis",
    {
      file: "src/servers/redis/pipeline/connection-order.ts",
      find: 'if (last === "none") return true;',
      replace: 'if (last === "none" || (last === "multi-step" && map?.count !== 1)) return true;',
    },
  ),
  mutant(
    "read-is-older-than-retried-read",
    "A retried MGET returns newer values than the GET behind it.",
    "stalled-batches",
    {
      file: "src/requests/routing/transactions/cross-shard-read.ts",
      find: "    if (!isWhole) this.#sink.onLateRead?.();\n",
      replace: "",
    },
    "scenario",
  ),
  mutant(
    "write-overtakes-on-another-shard",
    "A request starts although an earlier write of its connection to another shard is unanswered, so other clients see it first.",
    "stalled-batches",
    {
      file: "src/servers/redis/pipeline/connection-order.ts",
      find: "if (map !== this.#map) return false;",
      replace: 'if (map !== this.#map) return false;\n    if (path === "log" && last === path) return true;',
    },
    "scenario",
  ),
  mutant(
    "pipelined-reads-are-not-checked",
    "Reads of several shards keep their replies although an earlier one has seen a later moment.",
    "redis-contention",
    {
      file: "src/servers/redis/pipeline/checked-reads.ts",
      find: "read.hasReadLate ||= !areUnchanged;",
      replace: "read.hasReadLate ||= !areUnchanged && isLater;",
    },
  ),
  mutant(
    "locked-write-takes-the-next-reply",
    "Below a memory limit, a write of a batch that waits for a key lock gets the reply of the write behind it.",
    "stalled-batches",
    {
      file: "src/requests/replica/capacity/growth-gate.ts",
      find: "split: () => whenDecided(sink.split(), decided)",
      replace: "split: () => whenDecided(sink, decided)",
    },
    "scenario",
  ),
  mutant(
    "overwrite-is-no-change",
    "A key that is still present counts as unchanged, so MGET shows a later write without an earlier one.",
    "redis-contention",
    {
      file: "src/storage/shard/last-changes.ts",
      find: "last = Math.max(last, entry.version);",
      replace: "last = Math.max(last, entry.createdRevision);",
    },
  ),
  mutant(
    "holder-takes-a-locked-key",
    "A cross-shard script that holds some keys commits to further ones, although another transaction has locked them.",
    "redis-contention",
    {
      file: "src/storage/shard/transactions/key-locks.ts",
      find: "return ![...further].some((key) => this.#queues.has(key));",
      replace: "return true;",
    },
  ),
  mutant(
    "split-refuses-swap-in-transaction",
    "A transaction with SWAPDB or FUNCTION is refused when a split separates the keys of its DEL or MSET.",
    "redis-split",
    {
      file: "src/requests/routing/splits/replan.ts",
      find: "step.shard !== ANY_SHARD ? divide(",
      replace: "steps.length === 0 ? divide(",
    },
  ),
  mutant(
    "prepared-pieces-are-dropped",
    "A shard drops the staged pieces of a transaction that it has voted for.",
    "redis",
    {
      file: "src/storage/shard/transactions/two-phase-participant.ts",
      find: "      this.#shard.observers.prepared(command.id);",
      replace:
        "this.#shard.observers.prepared(command.id); if (command.options?.staged) this.#staged.take(command.options.staged);",
    },
  ),
  mutant("deleted-user-stays-connected", "The connections of a deleted user keep their rights.", "redis", {
    file: "src/servers/redis/resp-server.ts",
    find: "const isSignedOut = signedOut.includes(client.user);",
    replace: "const isSignedOut = signedOut.length < 0;",
  }),
  mutant(
    "near-cache-ignores-changes",
    "A near cache keeps a value that another program has changed.",
    "watches",
    {
      file: "src/library/api/near/near-cache.ts",
      find: "entry.version < revision",
      replace: "entry.version > revision",
    },
    "near-caches",
  ),
  {
    name: "quiet-watch-makes-no-progress",
    what: "The position of a watch advances only with changes under its prefix.",
    edits: [
      {
        file: "src/streams/changes/served-watches.ts",
        find: "watched.revision = change.revision;",
        replace: "",
      },
      {
        file: "src/streams/changes/served-watches.ts",
        find: "else if (missed.length > 0) this.#sendStart(subscription, state);",
        replace: "",
      },
    ],
    world: "watched-deployment",
    caughtBy: ["lasting-watches"],
  },
  mutant(
    "live-map-keeps-deleted-keys",
    "A live map ignores deletions.",
    "watched-deployment",
    {
      file: "src/library/api/live-map.ts",
      find: "else this.#set(key, bytes ?",
      replace: "else if (bytes) this.#set(key, bytes ?",
    },
    "lasting-watches",
  ),
  mutant(
    "cursor-takes-silence-for-no-change",
    "A cursor counts as current once a leader has responded, although its replica has not delivered the leader's head.",
    "live-maps",
    {
      file: "src/requests/cursor/log-cursor.ts",
      find: "delivered === null || delivered < target.position",
      replace: "delivered === null",
    },
    "live-maps",
  ),
  mutant(
    "cursor-stays-live-without-leaders",
    "A cursor trusts its replicas after a round in which no leader was confirmed.",
    "live-maps",
    {
      file: "src/requests/cursor/log-cursor.ts",
      find: "this.#setTargets(reader, heads, askedAtMs);",
      replace:
        "if (heads.all.length > 0) this.#setTargets(reader, heads, askedAtMs);\n" +
        "    else for (const cursor of this.#shards.values()) if (cursor.node !== null) cursor.confirmedAtMs = askedAtMs;",
    },
    "live-maps",
  ),
  mutant(
    "watch-skips-when-behind",
    "A watcher that is behind misses changes without an error.",
    "watches",
    {
      file: "src/streams/changes/watch-reader.ts",
      find: "this.#feed.moved(this.#place, following.place);\n      this.#place = following.place;",
      replace: "this.#feed.moved(this.#place, this.#feed.end);\n      this.#place = this.#feed.end;",
    },
    "watches",
  ),
  mutant(
    "watch-position-passes-unread-changes",
    "The position of a watch includes the first unread change of each shard, which a resumed watch then skips.",
    "watches",
    {
      file: "src/streams/changes/watch-progress.ts",
      find: "revisions[shard] = first - 1;",
      replace: "revisions[shard] = first;",
    },
    "watches",
  ),
]);
