/**
 * The scripts that came through this node. A shard that does not know one yet gets its text together with the order to run it, so that a client
 * is not told to send it again.
 */

import { hash } from "node:crypto";
import { type CommandCount, countsOf } from "../../../execution/commands/replies/script-reply.ts";
import { usesOnlyDeclaredKeys } from "../../../execution/scripts/key-analysis.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { SCRIPTS_KEPT_BYTES_MAX, SCRIPTS_KEPT_MAX } from "../../../foundation/base/limits.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";

const SHA1_DIGITS = 40;
const PARSED_COUNTS_MAX = 256;

/** A use of the library `redis` that calls no command, or one whose name is a plain string. */
const PLAIN_USE = /\bredis\.(?:p?call\s*\(\s*(["'])\w+\1\s*[,)]|(?!p?call\b)\w+)/g;
/** The names through which a script can reach `redis.call` in any other way. */
const OTHER_USE = /\b(?:redis|server|_G|getfenv|load|loadstring)\b/;

interface KnownScript {
  readonly name: string;
  readonly source: string;
  /** Shards that should know it. */
  readonly shards: Set<ShardId>;
  isStored?: true;
  /** Absent until it is first needed. */
  usesOnlyDeclaredKeys?: boolean;
  namesPublish?: boolean;
  computesCommands?: boolean;
}

export class KnownScripts {
  /** Whether they may use what scripts can use of DEBUG. */
  mayDebug = false;
  readonly routes = new ScriptRoutes();
  readonly #byName = new Map<string, KnownScript>();
  /** Clients send the same text again and again: finding it is quicker than its sum. */
  readonly #bySource = new Map<string, KnownScript>();
  /** Names of scripts from other nodes that all shards should have. Their texts are not kept, so that a flush elsewhere removes them. */
  readonly #copied = new Set<string>();
  /** The one that was found last. */
  #latest: KnownScript | undefined;
  #bytes = 0;
  readonly #counts = new Map<string, readonly CommandCount[]>();

  get count(): number {
    return this.#byName.size;
  }

  /** The name of a script, its SHA-1, from now on known here. */
  learn(source: string): string {
    // To compare a text is quicker than to hash it.
    if (this.#latest?.source !== source) this.#latest = this.#bySource.get(source);
    if (this.#latest !== undefined) return this.#latest.name;
    const script = { name: hash("sha1", Buffer.from(source, "latin1")), source, shards: new Set<ShardId>() };
    this.#byName.set(script.name, script);
    this.#bySource.set(source, script);
    this.#bytes += source.length;
    for (const oldest of this.#byName.values()) {
      if (this.#byName.size <= SCRIPTS_KEPT_MAX && this.#bytes <= SCRIPTS_KEPT_BYTES_MAX) break;
      this.#forget(oldest);
    }
    return script.name;
  }

  /** `text`: the source, or with `isNamed` the SHA-1. False for a script that this node does not know. */
  usesOnlyDeclaredKeys(text: string, isNamed: boolean): boolean {
    const script = isNamed ? this.#byName.get(text) : this.#bySource.get(text);
    if (script === undefined) return false;
    script.usesOnlyDeclaredKeys ??= usesOnlyDeclaredKeys(script.source);
    return script.usesOnlyDeclaredKeys;
  }

  /** Returns whether the source contains the word PUBLISH, and true for a script that this node does not know. */
  namesPublish(text: string, isNamed: boolean): boolean {
    const script = isNamed ? this.#byName.get(text) : this.#bySource.get(text);
    if (script === undefined) return true;
    script.namesPublish ??= /publish/i.test(script.source);
    return script.namesPublish;
  }

  /** Returns whether the source may call a command that it does not name, and true for a script that this node does not know. */
  computesCommands(text: string, isNamed: boolean): boolean {
    const script = isNamed ? this.#byName.get(text) : this.#bySource.get(text);
    if (script === undefined) return true;
    script.computesCommands ??= OTHER_USE.test(script.source.replace(PLAIN_USE, ""));
    return script.computesCommands;
  }

  /** The text of the script with the SHA-1 `name`, if it came through this node. */
  sourceOf(name: string): string | undefined {
    return this.#byName.get(name.toLowerCase())?.source;
  }

  /** The text that `shard` has to be told with the script called `name`; null: it should know it, or nobody does. */
  textFor(name: string, shard: ShardId): string | null {
    const script = this.#byName.get(name);
    return script === undefined || script.shards.has(shard) ? null : script.source;
  }

  /** Whether only some shards may have the script with this SHA-1, and this node could not send it to the others. */
  needsLookup(name: string): boolean {
    if (this.#byName.has(name)) return false;
    return (
      name.length === SHA1_DIGITS &&
      !this.#copied.has(name.toLowerCase()) &&
      !this.#byName.has(name.toLowerCase())
    );
  }

  /** Returns true once, if no shard is known to have the script called `name`. The caller then stores it. */
  markStored(name: string): boolean {
    const script = this.#byName.get(name);
    if (script === undefined || script.isStored || script.shards.size > 0) return false;
    script.isStored = true;
    return true;
  }

  /** The script called `name` was sent to all shards that lacked it. */
  noteCopied(name: string): void {
    if (this.#copied.size >= SCRIPTS_KEPT_MAX) this.#copied.clear();
    this.#copied.add(name);
  }

  /** `shard` has run the script called `name`; or it does not know it. */
  note(name: string, shard: ShardId, isKnown: boolean): void {
    const shards = this.#byName.get(name)?.shards;
    if (isKnown) shards?.add(shard);
    else {
      shards?.delete(shard);
      this.#copied.delete(name);
    }
  }

  /** Parses the counts of a script's commands. Most scripts have few paths, so the results are kept. */
  countsIn(text: string): readonly CommandCount[] {
    let counts = this.#counts.get(text);
    if (counts === undefined) {
      if (this.#counts.size === PARSED_COUNTS_MAX) this.#counts.clear();
      counts = countsOf(text);
      this.#counts.set(text, counts);
    }
    return counts;
  }

  clear(): void {
    this.#latest = undefined;
    this.#copied.clear();
    this.#byName.clear();
    this.#bySource.clear();
    this.#bytes = 0;
  }

  #forget({ name, source }: KnownScript): void {
    this.#byName.delete(name);
    this.#bySource.delete(source);
    this.#bytes -= source.length;
  }
}

/** Which scripts have needed keys of other shards than that of their declared keys, as far as this node has seen. It affects only speed. */
class ScriptRoutes {
  /** By the source, SHA-1 or function name that clients send: the result without and with a hash tag in the first key. */
  readonly #hasLeft = new Map<string, [plain?: boolean, tagged?: boolean]>();
  #bytes = 0;
  #shardMap: ShardMap | null = null;

  /** `args`: of EVAL, FCALL or one of their variants. undefined: the script has not run with these shards. */
  hasLeft(shardMap: ShardMap, args: readonly string[]): boolean | undefined {
    if (shardMap !== this.#shardMap) {
      this.#shardMap = shardMap;
      this.#hasLeft.clear();
      this.#bytes = 0;
    }
    return this.#hasLeft.get(args[1] ?? "")?.[placeOf(args)];
  }

  /** The script has run on one shard, or has found that it needs others. */
  note(args: readonly string[], hasLeft: boolean): void {
    const script = args[1] ?? "";
    let results = this.#hasLeft.get(script);
    if (results === undefined) {
      results = [];
      this.#hasLeft.set(script, results);
      this.#bytes += script.length;
      for (const oldest of this.#hasLeft.keys()) {
        if (this.#hasLeft.size <= SCRIPTS_KEPT_MAX && this.#bytes <= SCRIPTS_KEPT_BYTES_MAX) break;
        this.#hasLeft.delete(oldest);
        this.#bytes -= oldest.length;
      }
    }
    results[placeOf(args)] ||= hasLeft;
  }
}

function placeOf(args: readonly string[]): 0 | 1 {
  return args[2] !== "0" && args[3]?.includes("{") === true ? 1 : 0;
}
