/** DEBUG SLEEP: only who asks for it waits. */

export const SLEEP_SECONDS_MAX = 10;

/** Milliseconds that `seconds` stand for, or why they are refused. */
export function sleepMsOf(seconds: string): number | string {
  const wanted = seconds.trim() === "" ? Number.NaN : Number(seconds);
  if (wanted >= 0 && wanted <= SLEEP_SECONDS_MAX) return wanted * 1_000;
  return `ERR DEBUG SLEEP takes 0 to ${SLEEP_SECONDS_MAX} seconds`;
}
