/**
 * `crema password`: what clients of a cluster with a secret say, so that nobody has to give them the secret itself.
 */
import { UsageError } from "../usage-error.ts";
import type { OperatorCommand } from "./command.ts";
import { passwordOfSecret } from "./secret-password.ts";

export const passwordCommand: OperatorCommand = {
  name: "password",
  usage: "",
  meaning: "print the client password derived from the cluster secret (used when no other is set)",
  flags: [
    {
      name: "secret-file",
      meaning: "file with the cluster secret; also CREMA_SECRET_FILE or CREMA_SECRET",
      placeholder: "file",
    },
  ],
  examples: [["$0 password --secret-file cluster.key", "print the password to configure in your clients"]],
  run(given, { stdout }) {
    const file = given.flags["secret-file"];
    const password = passwordOfSecret(file === undefined ? process.env : { CREMA_SECRET_FILE: file });
    if (password === null) throw new UsageError("password needs --secret-file file");
    stdout.write(`${password}\n`);
    return Promise.resolve(0);
  },
};
