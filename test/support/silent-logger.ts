/** A logger that discards every line. */
export const SILENT_LOGGER = Object.freeze({ debug() {}, info() {}, warn() {}, error() {} });
