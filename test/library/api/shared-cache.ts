/** What programs are given, on a virtual node or client. */
import { type CacheSource, CremaCache } from "../../../src/library/api/crema-cache.ts";

export class SharedCache extends CremaCache {
  constructor(source: CacheSource) {
    super(() => source);
  }
}
