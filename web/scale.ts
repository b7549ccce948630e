/**
 * The value axis of a chart.
 */

/** The smallest round number that is at least `highest`, and whose half is round too. Byte counts are round in units of 1,024. */
export function axisTop(highest: number, isBytes: boolean): number {
  if (highest <= 0) return isBytes ? 1_024 : 1;
  const unit = isBytes ? 1_024 ** Math.max(0, Math.floor(Math.log2(highest) / 10)) : 1;
  const power = 10 ** Math.floor(Math.log10(highest / unit));
  const top = ([1, 2, 3, 4, 6, 8].find((factor) => factor * power * unit >= highest) ?? 10) * power;
  return (isBytes && top >= 1_000 ? 1_024 : top) * unit;
}
