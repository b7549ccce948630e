// @public

/**
 * Thrown if an object exists but its storage class does not allow reading it. This does not count as damage, so a restore does
 * not fall back to an earlier state.
 */
export class ObjectArchived extends Error {
  override readonly name = "ObjectArchived";

  constructor(object: string) {
    super(`${object} is in an archive storage class; retrieve it from there first`);
  }
}
