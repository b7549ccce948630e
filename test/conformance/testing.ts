/**
 * Conformance suites for custom log stores and custom storages of eventual keyspaces.
 */
export * from "./eventual-storage.ts";
export * from "./log-store.ts";
export { MemoryLogStore, MemoryMedium } from "./memory-log-store.ts";
