/** Asks a shard with Redis' own arguments, and shows its answers in one line. */

import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { ExpiredFirst } from "../../../src/storage/shard/cache-machine.ts";
import { ErrorReply, type Reply } from "../../../src/storage/shard/reply.ts";
import { ShardDriver } from "../../storage/shard/shard-driver.ts";

export class CallDriver extends ShardDriver {
  /** `line`: words, with quotes around one that is empty or has spaces. */
  call(line: string): Reply {
    return this.callWith(wordsOf(line));
  }

  callWith(args: readonly string[]): Reply {
    const call = { type: "call", args, atMs: this.nowMs } as const;
    if (SHARD_COMMANDS.find(args[0] ?? "")?.flags.includes("readonly") !== true) return this.run(call);
    const reply = this.machine.query(call, null);
    if (reply instanceof ExpiredFirst) throw new Error("nothing expires between two entries");
    return reply;
  }

  /** As a person would write the answer down. */
  told(line: string): string {
    return textOf(this.call(line));
  }
}

/** Requests and answers, a line each, on an empty shard: `LLEN l = 0`. Returns the same lines with the answers that came. */
export function played(transcript: string, shard = new CallDriver()): readonly string[] {
  return linesOf(transcript).map((line) => {
    const [request = ""] = line.split(" = ");
    return `${request} = ${shard.told(request)}`;
  });
}

export function linesOf(transcript: string): readonly string[] {
  return transcript
    .trim()
    .split("\n")
    .map((line) => line.trim().replace(/\s+= /, " = "));
}

export function textOf(reply: Reply): string {
  if (reply === null) return "nil";
  if (typeof reply === "string") return JSON.stringify(reply);
  if (reply instanceof ErrorReply) return reply.code === "refused" ? reply.text : reply.code;
  return Array.isArray(reply) ? `[${reply.map(textOf).join(" ")}]` : String(reply);
}

function wordsOf(line: string): string[] {
  return [...line.matchAll(/"((?:[^"\\]|\\.)*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
}
