/** Milliseconds since 1970 for an ISO 8601 time that names its zone; NaN for any other text. */
export function parseZonedTime(text: string): number {
  return /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/.test(text)
    ? new Date(text).getTime()
    : Number.NaN;
}
