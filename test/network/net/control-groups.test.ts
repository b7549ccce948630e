import { expect, test } from "vitest";
import { memoryLimit } from "../../../src/network/net/control-groups.ts";

test.each([
  ["no limit", "0::/a/b", { "a/b/memory.max": "max\n" }, Infinity],
  ["a lower limit of an ancestor", "0::/a/b", { "a/b/memory.max": "900\n", "a/memory.max": "500\n" }, 500],
  ["a throttling limit", "0::/a/b", { "a/memory.high": "400\n", "memory.max": "500\n" }, 400],
  ["an ancestor in version 1", "4:memory:/a/b", { "memory/a/memory.limit_in_bytes": "300\n" }, 300],
  [
    "a hidden ancestor in version 1",
    "4:memory:/a",
    { "memory/memory.stat": "rss 1\nhierarchical_memory_limit 200\n" },
    200,
  ],
])("the memory limit follows %s", (_, group, files, bytes) => {
  const read = (path: string) =>
    path === "/proc/self/cgroup" ? group : (files[path.replace("/sys/fs/cgroup/", "")] ?? null);
  expect(memoryLimit(read, 0)).toBe(bytes);
});
