/** `crema import`: its flags. The work is loaded only when the command runs. */
import { type CommandFlag, JSON_FLAG, type OperatorCommand } from "../operator/command.ts";
import { modeOf } from "./import-mode.ts";

const flag = (name: string, meaning: string, placeholder: string | null = null): CommandFlag => ({
  name,
  meaning,
  placeholder,
});

export const importCommand: OperatorCommand = {
  name: "import",
  usage: "[source]",
  meaning: "import an RDB or append-only file, or a running Redis or Valkey",
  flags: [
    flag("dry-run", "report the size and anything unsupported, and write nothing"),
    flag("follow", "after the copy, apply the source's writes until --finish or Ctrl-C"),
    flag("verify", "compare all keys of the source and the cluster"),
    flag("finish", "end an import with --follow: apply the last writes, and start expiring keys"),
    flag("resync", "if the import cannot continue, delete the imported keys and copy again"),
    flag("merge", "import into a cluster that already holds keys"),
    flag("existing", "with --merge: skip or overwrite existing keys [default: skip]", "what"),
    flag("skip-unsupported", "leave out keys and writes that Crema does not support"),
    flag("partial", "accept a copy that is known to be incomplete"),
    flag("scan", "copy by SCAN and DUMP, which is no snapshot [default: if the source refuses PSYNC]"),
    flag("db", "only these comma-separated databases", "numbers"),
    flag("prefix", "only keys that begin with this text", "text"),
    flag("source-ca", "trust the CAs in this PEM file for a rediss:// source", "file"),
    flag("source-name", "expect this name in the source's certificate", "name"),
    flag("source-cert", "client certificate for the source", "file"),
    flag("source-key", "private key of --source-cert", "file"),
    flag(
      "to",
      "comma-separated redis:// or rediss:// URLs of Crema nodes [default: all members, found through --http]",
      "urls",
    ),
    flag("to-cert", "client certificate for Crema's Redis ports", "file"),
    flag("to-key", "private key of --to-cert", "file"),
    JSON_FLAG,
  ],
  examples: [
    ["$0 import dump.rdb", "import an RDB file; - reads standard input"],
    ["$0 import appendonlydir", "import an append-only directory"],
    [
      "$0 import redis://old:6379 --follow",
      "copy and follow a Redis; set its password in CREMA_SOURCE_PASSWORD",
    ],
  ],
  async run(given, context) {
    const mode = modeOf(given);
    return await (await import("./run-import.ts")).runImport(mode, given, context);
  },
};
