/** The libraries of functions as FUNCTION DUMP and RESTORE carry them: their texts, each behind a mark, then what every dump ends with. */
import { OversizedDump } from "./dump-budget.ts";
import { sealed, unsealed } from "./dump-footer.ts";
import { stringText } from "./rdb-encoding.ts";
import { DamagedDump, RdbReader } from "./rdb-reader.ts";

const LIBRARY = 245;

export function dumpOfLibraries(sources: readonly string[]): string {
  return sealed(sources.map(libraryText).join(""));
}

export function libraryText(source: string): string {
  return String.fromCharCode(LIBRARY) + stringText(source);
}

/** null: no dump of libraries, changed on its way, or far too large. */
export function librariesFrom(dump: string): readonly string[] | null {
  const text = unsealed(dump);
  if (text === null) return null;
  const reader = new RdbReader(text);
  const sources: string[] = [];
  try {
    while (!reader.isAtEnd) {
      if (reader.byte() !== LIBRARY) return null;
      sources.push(reader.string());
    }
  } catch (error) {
    if (error instanceof DamagedDump || error instanceof OversizedDump) return null;
    throw error;
  }
  return sources;
}
