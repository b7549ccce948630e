// @public

/** An object is intact, but not encrypted as the key file requires. A restore must not fall back to older backups then. */
export class KeyMismatch extends Error {
  override readonly name = "KeyMismatch";
  /** False if no key file was given. */
  readonly hasKeys: boolean;

  constructor(message: string, hasKeys: boolean) {
    super(message);
    this.hasKeys = hasKeys;
  }
}
