/** Redis' commands on strings and bitmaps, on buffers that are copied for each write. It takes only valid commands, and unsigned fields. */
const EMPTY = Buffer.alloc(0);

const bitOf = (bytes: Buffer, at: number): number => ((bytes[Math.floor(at / 8)] ?? 0) >> (7 - (at % 8))) & 1;

function setBit(bytes: Buffer, at: number, bit: number): void {
  const [index, mask] = [Math.floor(at / 8), 0x80 >> (at % 8)];
  bytes[index] = bit === 1 ? bytes[index] | mask : bytes[index] & ~mask;
}

export class StringModel {
  #values = new Map<string, Buffer>();

  copy(): StringModel {
    const copy = new StringModel();
    copy.#values = new Map(this.#values);
    return copy;
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  get(key: string): Buffer {
    return this.#values.get(key) ?? EMPTY;
  }

  run([name, key, ...args]: readonly string[]): unknown {
    const value = this.get(key);
    const [first, second, third] = args.map(Number);
    const startOf = (start: number): number => (start < 0 ? Math.max(0, value.length + start) : start);
    const range = (start: number, end: number): Buffer =>
      value.subarray(startOf(start), end < 0 ? undefined : end + 1);
    switch (name) {
      case "APPEND":
        return this.#write(key, value.length, args[0]);
      case "SETRANGE":
        return this.#write(key, first, args[1]);
      case "SETBIT":
        setBit(this.#grown(key, Math.floor(first / 8) + 1), first, second);
        return bitOf(value, first);
      case "BITFIELD":
        return Array.from({ length: args.length / 4 }, (_, at) => this.#field(key, args.slice(4 * at)));
      case "GETBIT":
        return bitOf(value, first);
      case "GETRANGE":
        return range(first, second).toString("latin1");
      case "BITCOUNT":
        return range(first, second).reduce(
          (sum, byte) => (byte === 0 ? sum : sum + byte.toString(2).replaceAll("0", "").length),
          0,
        );
      case "BITPOS": {
        const bytes = range(second, third);
        const at = bytes.findIndex((byte) => byte !== 0);
        return at < 0 ? -1 : 8 * (startOf(second) + at) + Math.clz32(bytes[at]) - 24;
      }
      case "STRLEN":
        return value.length;
      case "GET":
        return this.has(key) ? value.toString("latin1") : null;
      case "SET":
        this.#values.set(key, Buffer.from(args[0], "latin1"));
        return "OK";
      case "DEL":
        return Number(this.#values.delete(key));
      case "COPY":
        this.#values.set(args[0], value);
        return 1;
      case "RENAME":
        this.#values.delete(key);
        this.#values.set(args[0], value);
        return "OK";
      case "BITOP":
        return this.#xor(args[0], this.get(args[1]), this.get(args[2]));
      default:
        throw new Error(`the model lacks ${name}`);
    }
  }

  /** Gives `key` a copy of its value with at least `length` bytes. */
  #grown(key: string, length: number): Buffer {
    const grown = Buffer.concat([this.get(key)], Math.max(length, this.get(key).length));
    this.#values.set(key, grown);
    return grown;
  }

  #write(key: string, offset: number, text: string): number {
    const grown = this.#grown(key, offset + text.length);
    grown.write(text, offset, "latin1");
    return grown.length;
  }

  #field(key: string, [operation, type, position, operand]: readonly string[]): number {
    const [width, offset] = [Number(type.slice(1)), Number(position)];
    const bytes = this.#grown(key, Math.ceil((offset + width) / 8));
    let old = 0;
    for (let at = 0; at < width; at++) old = 2 * old + bitOf(bytes, offset + at);
    const next = (Number(operand) + (operation === "SET" ? 0 : old)) % 2 ** width;
    for (let at = 0; at < width; at++) setBit(bytes, offset + at, (next >>> (width - 1 - at)) & 1);
    return operation === "SET" ? old : next;
  }

  #xor(target: string, left: Buffer, right: Buffer): number {
    const result = Buffer.concat([left], Math.max(left.length, right.length));
    for (let at = 0; at < right.length; at++) result[at] ^= right[at];
    if (result.length === 0) this.#values.delete(target);
    else this.#values.set(target, result);
    return result.length;
  }
}
