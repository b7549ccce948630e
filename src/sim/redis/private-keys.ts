/**
 * Keys that one connection at a time uses, and generated operations on them. No other client writes them, so every reply of a pipeline
 * must equal that of the model, which runs the same commands one after the other.
 */
import type { Random } from "../../foundation/base/random.ts";
import { type Reply, ReplyError } from "../../streams/import/resp/reply-parser.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { Feature } from "../mix/features.ts";
import { pick } from "../pick.ts";
import { COLLECTIONS, EXPIRING_HASHES, type KeyType, STRINGS } from "./command-forms.ts";
import { mismatch, type Operation } from "./operation.ts";
import { type Command, RedisModel } from "./redis-model.ts";

/** Keys begin with `redis-0:` and so on, so that placement rules can match some of them. */
export const KEY_PREFIXES = 8;
/** The step limit of scripts under `tight-limits`. */
export const TIGHT_SCRIPT_STEPS = 100_000;
/** Makes a collection too large to be copied to another node. */
const LARGE_VALUE_BYTES = 20_000;

/** ARGV: how the script ends, then commands, each preceded by its length. */
const RUN_COMMANDS = `local replies, at = {}, 2
while at <= #ARGV do
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end
if ARGV[1] == 'error' then return redis.error_reply('OWN error') end
if ARGV[1] == 'memory' then string.rep('x', 2^30) end
if ARGV[1] == 'steps' then for _ = 1, ${TIGHT_SCRIPT_STEPS} do at = at + 1 end end
return replies`;
/** Each read decides which key is used next. ARGV: a value, then keys. */
const FOLLOW_KEYS = `local key = KEYS[1]
for _ = 1, 2 do key = ARGV[2 + redis.call('STRLEN', key) % (#ARGV - 1)] end
return {key, redis.call('APPEND', key, ARGV[1])}`;
const UNDECLARED_KEY = "return redis.call('APPEND', ARGV[1], 'u')";
const DECLARED_KEYS = "return {redis.call('GET', KEYS[1]), redis.call('APPEND', KEYS[2], ARGV[1])}";

/** A command, with a function that applies it to the model and returns the expected reply. */
interface Step {
  readonly command: Command;
  readonly feature?: Feature | undefined;
  apply(): Reply;
}

export class PrivateKeys {
  /** The common prefix of the keys. */
  readonly prefix: string;
  /** The database of the keys. Unless it is 0, this database and the next hold no other keys. */
  readonly database: number;
  /** Whether a write has an unknown outcome, or a key was evicted. */
  isUnknown = false;
  readonly #name: string;
  readonly #random: Random;
  readonly #enabled: readonly FaultKind[];
  readonly #model = new RedisModel();
  readonly #collection: KeyType;
  /** The keys that share a hash tag. */
  readonly #tagged: readonly string[];
  #hasLibrary = false;
  #values = 0;

  constructor(id: number, database: number, enabled: readonly FaultKind[], random: Random) {
    this.prefix = `redis-${id % KEY_PREFIXES}:${id}:`;
    this.database = database;
    this.#name = `client${id}`;
    this.#random = random;
    this.#enabled = enabled;
    const expires = enabled.includes("field-expiry") && random.nextBelow(2) === 0;
    this.#collection = expires ? EXPIRING_HASHES : pick(random, COLLECTIONS);
    const names = [...STRINGS.keys, ...this.#collection.keys];
    this.#tagged = pick(random, [[], [], names, names.slice(1)]);
  }

  /** Reads every key. */
  audit(): Operation[] {
    return [STRINGS, this.#collection].flatMap(({ keys, read }) =>
      keys.map((name) => alone(this.#step(read(this.#key(name))))),
    );
  }

  /** The start of a pipeline: requests that run at once. The byte path takes requests only there, while the general path has none. */
  drawOpening(): Operation[] {
    const random = this.#random;
    if (random.nextBelow(8) === 0) return this.drawBurst();
    const draw = (): Step => this.#drawCommand("single");
    return Array.from({ length: random.nextBelow(8) }, () =>
      random.nextBelow(4) === 0 ? multi(this.#several(draw)) : alone(draw()),
    );
  }

  /** Sets new keys and deletes them in pairs, so that transactions are in flight behind single writes. */
  drawBurst(): Operation[] {
    const key = (): string => this.#key(`brief${++this.#values}`);
    const pairs = Array.from({ length: this.#random.nextBetween(3, 6) }, () => [key(), key()]);
    const texts = [
      ...pairs.flat().map((each) => `SET ${each} 1`),
      ...pairs.map((pair) => `DEL ${pair.join(" ")}`),
    ];
    return texts.map((text) => alone(this.#step(text)));
  }

  /** A few operations that belong together. */
  draw(): Operation[] {
    const dice = this.#random.nextBelow(20);
    const [a, b] = this.#drawKeys(STRINGS);
    if (dice < 6) return [alone(this.#drawCommand())];
    if (dice < 8)
      return [a, b, a]
        .flatMap((key) => [`GET ${key}`, `APPEND ${key} r`])
        .map((text) => alone(this.#step(text)));
    if (dice < 11) {
      const append = { ...this.#step(`APPEND ${b} u`), command: [...this.#eval(UNDECLARED_KEY), "1", a, b] };
      return [append, this.#step(`GET ${b}`), append].map(alone);
    }
    if (dice < 14) return [this.#step(`GET ${a}`), ...this.#several(() => this.#drawScript())].map(alone);
    if (dice < 15) return this.#drawWatch(a, b);
    if (dice < 17)
      return [
        multi(
          this.#several(() => (this.#random.nextBelow(4) === 0 ? this.#drawScript() : this.#drawCommand())),
        ),
      ];
    return this.#drawOnAllShards();
  }

  #drawOnAllShards(): Operation[] {
    const { database } = this;
    const texts = database === 0 ? [] : ["FLUSHDB", "DBSIZE", `SWAPDB ${database} ${database + 1}`];
    const steps = texts.map((text) => this.#step(text, "flushes"));
    if (this.#enabled.includes("functions")) steps.push(this.#loadLibrary());
    if (steps.length === 0) return [alone(this.#drawCommand())];
    const step = pick(this.#random, steps);
    if (this.#random.nextBelow(3) === 0) return [alone(step)];
    // Cross-shard execution supports neither of these two commands.
    const kind = /^(SWAPDB|FUNCTION)/.test(step.command[0] ?? "") ? "scattered" : undefined;
    return [multi([this.#drawCommand(kind), step, this.#drawCommand(kind)])];
  }

  #loadLibrary(): Step {
    const name = this.#name;
    const source = `#!lua name=${name}\nredis.register_function('${name}', function(KEYS, ARGV) ${RUN_COMMANDS} end)`;
    const apply = (): Reply => {
      this.#hasLibrary = true;
      return name;
    };
    return { command: ["FUNCTION", "LOAD", "REPLACE", source], feature: "functions", apply };
  }

  #drawWatch(key: string, other: string): Operation[] {
    let isWatching = false;
    let isChanged = false;
    let mayLoseMark = false;
    const watch = (): Reply => {
      // A placement rule may give a missing key to a shard that lacks its absence mark.
      mayLoseMark =
        this.#enabled.includes("placement-rules") && this.#model.run(["EXISTS", key, other]) !== 2;
      isWatching = true;
      return "OK";
    };
    const append = this.#step(`APPEND ${key} w`);
    const change = (): Reply => {
      isChanged = isWatching;
      return append.apply();
    };
    const exec = multi([this.#drawCommand()]);
    const check: Operation["check"] = (reply) => {
      if (isChanged) return mismatch(reply, null);
      // A WATCH that failed aborts the transaction, which would otherwise run unguarded.
      return reply === null && (!isWatching || mayLoseMark) ? null : exec.check(reply);
    };
    const remove = (): Reply => {
      const removed = this.#model.run(["DEL", key]);
      isChanged ||= isWatching && removed === 1;
      return removed;
    };
    const changes = [
      { ...append, apply: change },
      { command: ["DEL", key], apply: remove },
    ];
    return [
      alone({ command: ["WATCH", key, other], apply: watch }),
      ...changes.slice(0, this.#random.nextBelow(3)).map(alone),
      { ...exec, check },
    ];
  }

  #drawScript(): Step {
    const dice = this.#random.nextBelow(5);
    if (dice > 1) return this.#drawCommandScript();
    const model = this.#model;
    const [first, second] = this.#drawKeys(STRINGS);
    const value = `${++this.#values},`;
    if (dice === 0)
      return {
        command: ["EVAL", DECLARED_KEYS, "2", first, second, value],
        apply: () => [model.run(["GET", first]), model.run(["APPEND", second, value])],
      };
    const keys = STRINGS.keys.map((name) => this.#key(name));
    const follow = (key: string): string => keys[Number(model.run(["STRLEN", key])) % keys.length] as string;
    return {
      command: [...this.#eval(FOLLOW_KEYS), "1", first, value, ...keys],
      apply() {
        const key = follow(follow(first));
        return [key, model.run(["APPEND", key, value])];
      },
    };
  }

  #drawCommandScript(): Step {
    const random = this.#random;
    const steps = this.#several(() => this.#drawCommand());
    const limit = this.#enabled.includes("tight-limits") ? "steps" : "return";
    const ending = pick(random, ["return", "return", "return", "error", "memory", limit, limit]);
    const declared = this.#drawKeys(STRINGS).slice(0, pick(random, [0, 1, 1, 1, 2]));
    const isFunction = this.#hasLibrary && random.nextBelow(2) === 0;
    return {
      command: [
        ...(isFunction ? ["FCALL", this.#name] : this.#eval(RUN_COMMANDS)),
        `${declared.length}`,
        ...declared,
        ending,
        ...steps.flatMap(({ command }) => [`${command.length}`, ...command]),
      ],
      feature: isFunction ? "functions" : undefined,
      apply() {
        const replies = steps.map((step) => step.apply());
        return ending === "error" ? new ReplyError("OWN error") : replies;
      },
    };
  }

  /** A node remembers by the source whether a script has left its shard, so each client has sources of its own. */
  #eval(source: string): Command {
    return ["EVAL", `-- ${this.#name}\n${source}`];
  }

  #drawCommand(kind = pick(this.#random, ["single", "single", "scattered", "combining"] as const)): Step {
    const random = this.#random;
    const type = pick(random, [STRINGS, this.#collection]);
    const form = kind === "single" && random.nextBelow(3) === 0 ? type.read : pick(random, type[kind]);
    const value = `${++this.#values},`.padEnd(random.nextBelow(40) === 0 ? LARGE_VALUE_BYTES : 0, "x");
    const text = form(...this.#drawKeys(type), value, `f${random.nextBelow(2)}`);
    return this.#step(text, text.includes(" FIELDS ") ? "field-expiry" : undefined);
  }

  #step(text: string, feature?: Feature): Step {
    const command = text.split(" ");
    return { command, feature, apply: () => this.#model.run(command) };
  }

  #several(draw: () => Step): Step[] {
    return Array.from({ length: this.#random.nextBetween(1, 3) }, draw);
  }

  #drawKeys({ keys }: KeyType): [string, string] {
    const [one = "", other = ""] = this.#random.shuffle([...keys]);
    return [this.#key(one), this.#key(other)];
  }

  #key(name: string): string {
    return this.prefix + (this.#tagged.includes(name) ? `{${this.#name}}${name}` : name);
  }
}

function alone({ command, feature, apply }: Step): Operation {
  return { commands: [command], feature, check: (reply) => mismatch(reply, apply()) };
}

function multi(steps: readonly Step[]): Operation {
  const apply = (): Reply => steps.map((step) => step.apply());
  return {
    commands: [["MULTI"], ...steps.map(({ command }) => command), ["EXEC"]],
    feature: steps.find(({ feature }) => feature !== undefined)?.feature,
    check: (reply) => mismatch(reply, apply()),
  };
}
