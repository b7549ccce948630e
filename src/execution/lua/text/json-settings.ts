/** What a script can set about JSON. Every script begins with the defaults. */

export class JsonSettings {
  /** Lists with too many gaps become objects instead of errors. */
  sparseConverts = false;
  /** A list of more than `sparseSafe` places has too many gaps when fewer than one of this many has a value; 0: never. */
  sparseRatio = 2;
  sparseSafe = 10;
  encodeDepthMax = 1000;
  decodeDepthMax = 1000;
  /** Of numbers. */
  digits = 14;
  /** What becomes of NaN and infinity. */
  encodesInvalid: "refused" | "written" | "null" = "refused";
  decodesInvalid = true;
}
