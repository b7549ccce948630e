/** Users in a file of the syntax that Redis has for it. */
import { readFile, rename, stat, writeFile } from "node:fs/promises";
import { formatAclFile, parseAclFile } from "../../execution/access/acl-file.ts";
import { DEFAULT_USER, type User } from "../../execution/access/user.ts";
import type { UserStore } from "../../execution/access/user-store.ts";
import type { Users } from "../../execution/access/users.ts";
import { loadAtStart, reportAccepted } from "./accepted-files.ts";

/** Only the owner reads and writes. */
const PRIVATE = 0o600;

export class AclFileStore implements UserStore {
  readonly #path: string;
  readonly #users: Users;
  readonly #implicitDefault: () => User;
  /** Whether the file, as last loaded or saved, has a line for the default user. */
  definesDefault = false;

  /** `implicitDefault` makes the default user for a file that has no line for it. */
  constructor(path: string, users: Users, implicitDefault: () => User) {
    this.#path = path;
    this.#users = users;
    this.#implicitDefault = implicitDefault;
  }

  /** The first load. A restarted worker gets the file as it was last loaded or saved. */
  async open(): Promise<void> {
    await loadAtStart([this.#path], ([content = Buffer.alloc(0)]) => this.#take(content));
  }

  async load(): Promise<readonly User[]> {
    const content = await readFile(this.#path);
    const users = this.#take(content);
    reportAccepted([this.#path], [content]);
    return users;
  }

  #take(content: Buffer): readonly User[] {
    const { users, errors } = parseAclFile(content, this.#users.rights);
    if (errors.length > 0) throw new Error(`${this.#path}: ${errors.join("; ")}`);
    this.#refuseHiddenChanges(users);
    this.definesDefault = users.some(({ name }) => name === DEFAULT_USER);
    return this.#users.replaceAll(this.definesDefault ? users : [this.#implicitDefault(), ...users]);
  }

  /** Throws if the file has changed a user that the cluster defines or has deleted, because that would have no effect. */
  #refuseHiddenChanges(loaded: readonly User[]): void {
    const { local } = this.#users;
    for (const { name } of [...local, ...loaded]) {
      const [before, after] = [local, loaded].map((users) => users.find((user) => user.name === name));
      const ofCluster = this.#users.clusterDefinition(name);
      const isSame = (other: User | null | undefined): boolean =>
        after === undefined ? other == null || name === DEFAULT_USER : other?.equals(after) === true;
      if (ofCluster !== undefined && !isSame(before) && !isSame(ofCluster))
        throw new Error(
          `${this.#path}: user ${name} belongs to the cluster: change it with ACL SETUSER or ACL DELUSER`,
        );
    }
  }

  /** Writes the users in effect, including the cluster's. In one step, so that no half of a file is ever read. Remarks are lost, as in Redis. */
  async save(): Promise<void> {
    const saved = this.#users.all.map((user) => user.copy());
    this.#users.replaceAll(saved);
    // Saving the password that comes from the secret would keep it valid after the secret has changed.
    const implicit = this.#implicitDefault();
    const omitsDefault = !this.definesDefault && saved.some((user) => user.equals(implicit));
    const text = formatAclFile(saved.filter(({ name }) => !omitsDefault || name !== DEFAULT_USER));
    const mode = await stat(this.#path).then(
      (known) => known.mode & 0o777,
      () => PRIVATE,
    );
    const draft = `${this.#path}.${process.pid}.new`;
    await writeFile(draft, text, { encoding: "latin1", mode });
    await rename(draft, this.#path);
    reportAccepted([this.#path], [Buffer.from(text, "latin1")]);
    this.definesDefault = !omitsDefault;
  }
}
