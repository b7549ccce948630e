/**
 * The conformance suite for custom storages of eventual keyspaces.
 */
export * from "./eventual-storage.ts";
