/** What FUNCTION LIST and STATS tell of the libraries. */

import { Glob } from "../../../foundation/base/glob.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { CommandContext } from "../command-context.ts";
import { type ReplyForm, replyArray } from "../replies/reply-forms.ts";
import type { ReplyWriter } from "../replies/reply-writer.ts";

/** Gives the libraries to `take`, as the query `libraries` tells them. */
type ReadLibraries = (context: CommandContext, take: (libraries: readonly Reply[]) => void) => void;

export function listLibraries(context: CommandContext, read: ReadLibraries): void {
  const options = context.args.slice(2);
  let glob: Glob | null = null;
  let withCode = false;
  for (let at = 0; at < options.length; at++) {
    const option = options[at] as string;
    if (!withCode && option.toLowerCase() === "withcode") withCode = true;
    else if (glob === null && option.toLowerCase() === "libraryname") {
      const pattern = options[++at];
      if (pattern === undefined) {
        context.refuse("ERR library name argument was not given");
        return;
      }
      glob = new Glob(pattern);
    } else {
      context.refuse(`ERR Unknown argument ${option}`);
      return;
    }
  }
  read(context, (libraries) => {
    const wanted = libraries.filter((library) => glob?.matches(String(replyArray(library)[0])) ?? true);
    context.answer(withCode ? codeForm : listForm, wanted);
  });
}

export function tellStatistics(context: CommandContext, read: ReadLibraries): void {
  read(context, (libraries) => {
    const functions = libraries.reduce<number>(
      (sum, library) => sum + replyArray(replyArray(library)[2] ?? null).length,
      0,
    );
    context.answer(statisticsForm, [libraries.length, functions]);
  });
}

const listForm: ReplyForm = (writer, value) => writeLibraries(writer, value, false);
const codeForm: ReplyForm = (writer, value) => writeLibraries(writer, value, true);

function writeLibraries(writer: ReplyWriter, value: Reply, withCode: boolean): void {
  const libraries = replyArray(value);
  writer.array(libraries.length);
  for (const library of libraries) {
    const [name, source, functions] = replyArray(library);
    writer.map(withCode ? 4 : 3);
    writer.bulk("library_name");
    writer.bulk(String(name));
    writer.bulk("engine");
    writer.bulk("LUA");
    writer.bulk("functions");
    writeFunctions(writer, replyArray(functions ?? null));
    if (!withCode) continue;
    writer.bulk("library_code");
    writer.bulk(String(source));
  }
}

function writeFunctions(writer: ReplyWriter, functions: readonly Reply[]): void {
  writer.array(functions.length);
  for (const called of functions) {
    const [name, description, flags] = replyArray(called);
    writer.map(3);
    writer.bulk("name");
    writer.bulk(String(name));
    writer.bulk("description");
    if (typeof description === "string") writer.bulk(description);
    else writer.null();
    writer.bulk("flags");
    const names = replyArray(flags ?? null);
    writer.set(names.length);
    for (const flag of names) writer.simple(String(flag));
  }
}

const statisticsForm: ReplyForm = (writer, value) => {
  const [libraries, functions] = replyArray(value);
  writer.map(2);
  writer.bulk("running_script");
  writer.null();
  writer.bulk("engines");
  writer.map(1);
  writer.bulk("LUA");
  writer.map(2);
  writer.bulk("libraries_count");
  writer.integer(Number(libraries));
  writer.bulk("functions_count");
  writer.integer(Number(functions));
};
