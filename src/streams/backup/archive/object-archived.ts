/** The object exists, but its storage class allows no reading. That is no damage, so a restore never falls back to an earlier state. */
export class ObjectArchived extends Error {
  override readonly name = "ObjectArchived";

  constructor(object: string) {
    super(`${object} is in an archive storage class; retrieve it from there first`);
  }
}
