/** COMMAND DOCS: what commands do and how they are called, in Redis' form. redis-cli makes its help and its hints of it. */

import type { ReplyWriter } from "../../execution/commands/replies/reply-writer.ts";
import type { ServerCommand } from "./command-table.ts";
import { type Argument, parseSyntax } from "./syntax.ts";

/** Writes names and documents of `specs` as one map. */
export function writeCommandDocs(writer: ReplyWriter, specs: readonly ServerCommand[]): void {
  writer.map(specs.length);
  for (const { name, summary, group, syntax, subcommands } of specs) {
    writer.bulk(name);
    const members = Object.entries(subcommands?.() ?? {});
    writeDocument(writer, { summary, group, syntax }, members.length === 0 ? 0 : 1);
    if (members.length === 0) continue;
    writer.bulk("subcommands");
    writer.map(members.length);
    for (const [member, { summary: what, usage }] of members) {
      writer.bulk(`${name}|${member}`);
      // A usage begins with the name itself.
      writeDocument(writer, { summary: what, group, syntax: usage.replace(/^\S+/, "") }, 0);
    }
  }
}

/** `more`: fields that the caller writes behind it. */
function writeDocument(
  writer: ReplyWriter,
  { summary, group, syntax }: Pick<ServerCommand, "summary" | "group" | "syntax">,
  more: number,
): void {
  const args = parseSyntax(syntax);
  writer.map(2 + (args.length === 0 ? 0 : 1) + more);
  writer.bulk("summary");
  writer.bulk(summary);
  writer.bulk("group");
  writer.bulk(group);
  if (args.length === 0) return;
  writer.bulk("arguments");
  writeArguments(writer, args);
}

function writeArguments(writer: ReplyWriter, args: readonly Argument[]): void {
  writer.array(args.length);
  for (const { name, type, token, isOptional, isMultiple, parts } of args) {
    const flags = [...(isOptional ? ["optional"] : []), ...(isMultiple ? ["multiple"] : [])];
    writer.map(
      2 + (token === undefined ? 0 : 1) + (flags.length === 0 ? 0 : 1) + (parts === undefined ? 0 : 1),
    );
    writer.bulk("name");
    writer.bulk(name);
    writer.bulk("type");
    writer.bulk(type);
    if (token !== undefined) {
      writer.bulk("token");
      writer.bulk(token);
    }
    if (flags.length > 0) {
      writer.bulk("flags");
      writer.set(flags.length);
      for (const flag of flags) writer.simple(flag);
    }
    if (parts !== undefined) {
      writer.bulk("arguments");
      writeArguments(writer, parts);
    }
  }
}
