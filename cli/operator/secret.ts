/**
 * `crema secret`: makes the secret that the machines of a cluster share.
 */
import { randomBytes } from "node:crypto";
import { fchmodSync, fstatSync } from "node:fs";
import type { OperatorCommand } from "./command.ts";

const KEY_BYTES = 32;
const OWNER_ONLY = 0o600;

export const secretCommand: OperatorCommand = {
  name: "secret",
  usage: "",
  meaning: "generate a cluster secret for crema-node --secret-file; use the same file on all nodes",
  flags: [],
  examples: [["$0 secret > cluster.key", "write a new secret to a file that only you can read"]],
  run(_given, { stdout }) {
    // The shell has made the file, for everybody to read as a rule.
    if (stdout === process.stdout && fstatSync(1).isFile()) fchmodSync(1, OWNER_ONLY);
    stdout.write(`${randomBytes(KEY_BYTES).toString("base64url")}\n`);
    return Promise.resolve(0);
  },
};
