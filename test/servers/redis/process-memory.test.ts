import { afterEach, expect, test, vi } from "vitest";
import { processMemory } from "../../../src/servers/redis/process-memory.ts";

afterEach(() => vi.restoreAllMocks());

function failing(code: string): () => never {
  return () => {
    throw Object.assign(new Error(`${code}: uv_resident_set_memory`), { code });
  };
}

test("a process that may open no file is told the memory that it had", () => {
  const before = processMemory();
  expect(before.rss).toBeGreaterThan(0);
  for (const code of ["EMFILE", "ENFILE"]) {
    vi.spyOn(process, "memoryUsage").mockImplementation(failing(code));
    expect(processMemory()).toBe(before);
  }
});

test("another failure is told", () => {
  vi.spyOn(process, "memoryUsage").mockImplementation(failing("EIO"));
  expect(() => processMemory()).toThrow("EIO");
});
