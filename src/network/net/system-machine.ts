/**
 * The `Machine` port on what the operating system tells: host name and interfaces.
 */
import { hostname } from "node:os";
import type { Machine } from "../../foundation/ports/machine.ts";
import { ownInterfaces } from "./own-interfaces.ts";

export const SYSTEM_MACHINE: Machine = Object.freeze({
  names: Object.freeze([hostname().toLowerCase()]),
  addresses: () =>
    Object.values(ownInterfaces())
      .flatMap((found) => found ?? [])
      .map(({ address, internal }) => ({ host: address, isInternal: internal })),
});
