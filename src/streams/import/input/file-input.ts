/**
 * Finds and reads the files of an import. One file of an append-only directory holds only a part of the data, so naming it
 * imports the whole directory.
 */
import { createReadStream, existsSync } from "node:fs";
import { readdir, readFile, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { addAbortSignal, type Readable } from "node:stream";
import { isIncidentalFile } from "../../../foundation/base/incidental-files.ts";
import { UnreadableRdb } from "../../../storage/rdb/rdb-records.ts";
import type { Census } from "../census.ts";
import { ImportFailed, UnreadableInput } from "../failures.ts";
import { fileRecords, TruncatedLog } from "./file-records.ts";
import type { Input, InputRecord } from "./input.ts";
import { filesInManifest } from "./manifest.ts";

/** How files are read. */
export interface FileOptions {
  readonly stdin: Readable;
  readonly signal: AbortSignal;
  /** Whether a truncated or zeroed end, and a part of an append-only directory, are accepted. */
  readonly acceptsPartial: boolean;
}

const CHUNK_BYTES = 1024 * 1024;
const MANIFEST_BYTES_MAX = 1024 * 1024;
const DEFAULT_DIRECTORY = "appendonlydir";
const PART_SUFFIX = /\.\d+\.(base\.rdb|base\.aof|incr\.aof)(\.gz)?$/;
const LONE_PART = "it is one part of an append-only directory, and lacks the writes in the other parts";

/** Opens a file, a manifest, a directory, or `-` for standard input. Throws `ImportFailed`. */
export async function openFiles(path: string, options: FileOptions): Promise<Input> {
  const manifest = path === "-" ? null : await reading(path, manifestOf(path));
  const paths = manifest === null ? [path] : await reading(manifest, pathsIn(manifest));
  const stats = path === "-" ? null : await Promise.all(paths.map((file) => reading(file, stat(file))));
  return {
    bytes: stats?.every((file) => file.isFile()) ? stats.reduce((sum, { size }) => sum + size, 0) : null,
    read: (census) => readFiles(paths, manifest, census, options),
  };
}

async function* readFiles(
  paths: readonly string[],
  manifest: string | null,
  census: Census,
  { stdin, signal, acceptsPartial }: FileOptions,
): AsyncGenerator<InputRecord, void> {
  if (manifest !== null) {
    census.notes.add(`read all append-only files that ${manifest} lists`);
    yield { type: "append-only" };
  }
  /** The offset after the last command, counted across all files. */
  let offset = 0;
  for (const path of paths) {
    const name = path === "-" ? "standard input" : path;
    const incomplete = (reason: string): void => {
      if (!acceptsPartial)
        throw new ImportFailed(`${name} is incomplete: ${reason}. Add --partial to import what it holds`);
      census.notes.add(`${name} is incomplete: ${reason}`);
    };
    if (manifest === null && PART_SUFFIX.test(path)) incomplete(LONE_PART);
    const file = addAbortSignal(
      signal,
      path === "-" ? stdin : createReadStream(path, { highWaterMark: CHUNK_BYTES }),
    );
    try {
      const start = offset;
      for await (const record of fileRecords(
        census.counting(file.setEncoding("latin1")),
        manifest !== null,
      )) {
        if (record.type === "commands") {
          const commands = record.commands.map((command) => ({ ...command, offset: start + command.offset }));
          offset = commands.at(-1)?.offset ?? offset;
          yield { type: "commands", commands };
        } else if (path !== paths[0])
          throw new UnreadableInput("it is listed as an increment, but is an RDB file");
        else if (isFlag(record, "aof-preamble")) yield { type: "append-only" };
        else if (isFlag(record, "aof-base") && manifest === null) incomplete(LONE_PART);
        else yield record;
      }
    } catch (error) {
      if (error instanceof TruncatedLog && path === paths.at(-1)) incomplete(error.message);
      else throw asImportError(name, error);
    } finally {
      file.destroy();
    }
  }
}

function isFlag(record: InputRecord, name: string): boolean {
  return record.type === "property" && record.name === name && record.value === "1";
}

/** Returns the path of the manifest that `path` belongs to, or null for a file without one. */
async function manifestOf(path: string): Promise<string | null> {
  if (!(await stat(path)).isDirectory()) {
    if (path.endsWith(".manifest")) return path;
    // A base that Redis has taken over from before version 7 has no suffix.
    const manifest = `${path.replace(PART_SUFFIX, "")}.manifest`;
    return existsSync(manifest) ? manifest : null;
  }
  const names = await readdir(path);
  const [manifest, ...others] = names.filter(
    (name) => name.endsWith(".manifest") && !name.startsWith("temp-") && !isIncidentalFile(name),
  );
  if (others.length > 0) throw new UnreadableInput("it has several manifests; name one of them");
  if (manifest !== undefined) return join(path, manifest);
  // This directory may be left over from a time when Redis had appendonly on, so the operator chooses.
  const advice = names.includes(DEFAULT_DIRECTORY) ? `${join(path, DEFAULT_DIRECTORY)} or a file` : "a file";
  throw new UnreadableInput(`it is a directory without the manifest of an append-only file; name ${advice}`);
}

async function pathsIn(manifest: string): Promise<readonly string[]> {
  if ((await stat(manifest)).size > MANIFEST_BYTES_MAX)
    throw new UnreadableInput("it is too large for a manifest");
  const names = filesInManifest(await readFile(manifest, "latin1"));
  return names.map((name) => join(dirname(manifest), Buffer.from(name, "latin1").toString()));
}

function reading<Result>(name: string, work: Promise<Result>): Promise<Result> {
  return work.catch((error) => {
    throw asImportError(name, error);
  });
}

function asImportError(name: string, error: unknown): unknown {
  const isAboutFile =
    error instanceof UnreadableInput ||
    error instanceof UnreadableRdb ||
    (error instanceof Error && "syscall" in error);
  return isAboutFile ? new ImportFailed(`cannot read ${name}: ${error.message}`, { cause: error }) : error;
}
