/** Where users are kept while no node runs. */
import type { User } from "./user.ts";

export interface UserStore {
  /** Takes over what is kept. Returns those whose connections have to end. Rejects with what is wrong, and then nothing has changed. */
  load(): Promise<readonly User[]>;
  /** Keeps all users as they are now. */
  save(): Promise<void>;
}
