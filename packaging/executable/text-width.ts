/** Replaces the package `string-width`, whose Unicode tables take a third of the time of a command. yargs measures only our help texts with it. */
// biome-ignore lint/style/noDefaultExport: the package that this replaces has one.
export default function textWidth(text: string): number {
  return text.length;
}
