/**
 * Who may come through the doors of this node, as its options say: everybody, the default user with a password, or the users of an ACL file.
 */
import { hashPassword } from "../../execution/access/passwords.ts";
import { DEFAULT_USER, User } from "../../execution/access/user.ts";
import type { UserStore } from "../../execution/access/user-store.ts";
import { Users } from "../../execution/access/users.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import { passwordsIn } from "../../foundation/encoding/credential-lines.ts";
import type { ClusterSecret } from "../../network/net/secret/cluster-secret.ts";
import { rightsOf } from "../../servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../servers/redis/command-specs.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import { AclFileStore } from "./acl-file-store.ts";
import { FollowedFiles, warnIfOthersRead } from "./followed-files.ts";
import type { World } from "./world.ts";

/** Only the default user, who needs no password. */
export function unconfiguredUsers(): Users {
  return new Users(rightsOf(COMMAND_SPECS));
}

export class Access {
  readonly users = unconfiguredUsers();
  /** null: users come from no file. */
  store: UserStore | null = null;
  #passwordFile: FollowedFiles | null = null;
  #forgetSecret = (): void => {};

  private constructor() {}

  /** Rejects with CREMA_USERS_INVALID. */
  static async open(
    { password, passwordFile, aclFile }: NodeOptions,
    { log, secret }: Pick<World, "log" | "secret">,
  ): Promise<Access> {
    const access = new Access();
    try {
      if (aclFile !== null) await access.#readAclFile(aclFile, secret?.security.secret ?? null, log);
      else if (passwordFile !== null) await access.#followPasswords(passwordFile, log);
      else if (password !== "") access.#setPasswords([binaryFromText(password)]);
      else if (secret !== null) access.#followSecret(secret.security.secret);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new CremaError("CREMA_USERS_INVALID", reason, { cause: error });
    }
    return access;
  }

  close(): void {
    this.#passwordFile?.close();
    this.#forgetSecret();
  }

  /** Without a line in the file the default user keeps the passwords of the secret, or else is off. It is never open by omission. */
  async #readAclFile(path: string, secret: ClusterSecret | null, log: World["log"]): Promise<void> {
    const { users } = this;
    const store = new AclFileStore(path, users, () => {
      const user = new User(DEFAULT_USER, users.rights);
      if (secret === null) return user;
      for (const rule of ["on", "~*", "&*", "+@all"]) user.apply(rule);
      user.setPasswords(passwordHashesOf(secret), false);
      return user;
    });
    this.store = store;
    await store.open();
    await warnIfOthersRead(path, log);
    if (secret === null) {
      if (!store.definesDefault)
        log("warn", `${path} does not define user default: clients without a user name are refused`);
      return;
    }
    if (users.defaultUser.isOpen)
      log("warn", `${path} allows user default without a password, although the cluster has a secret`);
    this.#forgetSecret = secret.onChange(() => {
      if (!store.definesDefault) users.setDefaultPasswords(passwordHashesOf(secret), false);
    });
  }

  async #followPasswords(path: string, log: World["log"]): Promise<void> {
    const take = ([content = Buffer.alloc(0)]: readonly Buffer[]): void => {
      try {
        this.#setPasswords(passwordsIn(content));
      } catch (error) {
        throw new Error(`${path}: ${error instanceof Error ? error.message : String(error)}`, {
          cause: error,
        });
      }
    };
    this.#passwordFile = await FollowedFiles.open([path], take, log);
    await warnIfOthersRead(path, log);
  }

  /** Each key of the cluster has a password for clients. They need none for as long as nodes need no key. */
  #followSecret(secret: ClusterSecret): void {
    const take = (): void => this.users.setDefaultPasswords(passwordHashesOf(secret), secret.ring.opensPlain);
    take();
    this.#forgetSecret = secret.onChange(take);
  }

  /** `passwords`: binary strings. */
  #setPasswords(passwords: readonly string[]): void {
    this.users.setDefaultPasswords(passwords.map(hashPassword), false);
  }
}

function passwordHashesOf({ ring }: ClusterSecret): readonly string[] {
  return ring.keys.map(({ password }) => hashPassword(password));
}
