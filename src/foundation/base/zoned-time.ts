const ZONED_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))$/;

/** Milliseconds since 1970 for an RFC 3339 time, whose seconds are optional; NaN for any other text. */
export function parseZonedTime(text: string): number {
  const [, date = "", time] = ZONED_TIME.exec(text.toUpperCase()) ?? [];
  // `Date` would take 30 February for a day in March.
  const exists = new Date(date).getUTCDate() === Number(date.slice(-2));
  const normalised = `${date}T${time}`;
  return exists ? new Date(normalised).getTime() : Number.NaN;
}
