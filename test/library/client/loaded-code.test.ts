/**
 * A client is for programs that come and go: it loads no code that serves, stores or replicates anything.
 */
import { posix } from "node:path";
import { expect, it } from "vitest";
import { importedModules, readSource, withoutComments } from "../../architecture/imports.ts";

/** What `files` load, themselves included; not what they load later, or use as types only. */
function loadedWith(...files: readonly string[]): ReadonlySet<string> {
  const loaded = new Set<string>();
  const load = (file: string): void => {
    if (loaded.has(file)) return;
    loaded.add(file);
    const code = withoutComments(readSource(file))
      .replaceAll(/^(?:import|export) type [^;]+;/gm, "")
      .replaceAll(/\bimport\(/g, "later(");
    for (const module of importedModules(code))
      if (module.startsWith(".")) load(posix.join(posix.dirname(file), module));
  };
  files.forEach(load);
  return loaded;
}

const rooms = (files: ReadonlySet<string>): readonly string[] =>
  [...new Set([...files].flatMap((file) => file.split("/").slice(1, 3)))].sort();

it("a program that only might connect loads little", () => {
  const loaded = loadedWith("src/client-index.ts");
  expect(loaded.size).toBeLessThan(105);
  expect(loaded).not.toContain("src/storage/store/keyspace.ts");
  expect(loaded).not.toContain("src/storage/shard/log-op-table.ts");
  expect(rooms(loaded)).not.toContain("client");
});

it("a client that connects loads neither doors nor disks nor Raft", () => {
  const loaded = loadedWith("src/runtime/run/open-client.ts");
  expect(loaded).toContain("src/requests/routing/router.ts");
  for (const room of ["server", "disk", "raft", "swim", "sim", "access"])
    expect(rooms(loaded)).not.toContain(room);
});
