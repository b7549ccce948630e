/**
 * Thrown when a well-formed option cannot work in this process, as when a package or key file is missing. Another start would
 * fail too.
 */
export class UnusableSetting extends TypeError {}
