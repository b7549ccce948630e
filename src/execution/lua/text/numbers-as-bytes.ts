/** Numbers as bytes in binary strings, and back. */
import type { Interpreter } from "../runtime/interpreter.ts";

const view = new DataView(new ArrayBuffer(8));

/** The lowest `size` bytes of a whole number; beyond 64 bits as the lowest number. */
export function integerBytes(value: number, size: number, littleEndian: boolean): string {
  const whole = Math.trunc(value);
  const fits = whole >= -(2 ** 63) && whole < 2 ** 64;
  let rest = BigInt.asUintN(64, fits ? BigInt(whole) : -(2n ** 63n));
  const bytes: number[] = [];
  for (let at = 0; at < size; at++) {
    bytes.push(Number(rest & 0xffn));
    rest >>= 8n;
  }
  return String.fromCharCode(...(littleEndian ? bytes : bytes.reverse()));
}

export function readInteger(
  bytes: string,
  at: number,
  size: number,
  littleEndian: boolean,
  hasSign: boolean,
): number {
  if (size === 1 && !hasSign) return bytes.charCodeAt(at);
  let value = 0n;
  for (let step = 0; step < size; step++) {
    const place = littleEndian ? at + size - 1 - step : at + step;
    value = (value << 8n) | BigInt(bytes.charCodeAt(place));
  }
  return Number(hasSign ? BigInt.asIntN(size * 8, value) : BigInt.asUintN(64, value));
}

/** `size`: 4 or 8. */
export function floatBytes(
  { isMetered }: Interpreter,
  value: number,
  size: number,
  littleEndian: boolean,
): string {
  if (isMetered && Number.isNaN(value)) {
    // The sign and payload of a NaN depend on the processor and on whether V8 has optimized the code.
    if (size === 4) view.setUint32(0, 0xffc0_0000, littleEndian);
    else view.setBigUint64(0, 0xfff8_0000_0000_0000n, littleEndian);
  } else if (size === 4) view.setFloat32(0, value, littleEndian);
  else view.setFloat64(0, value, littleEndian);
  let bytes = "";
  for (let at = 0; at < size; at++) bytes += String.fromCharCode(view.getUint8(at));
  return bytes;
}

export function readFloat(bytes: string, at: number, size: number, littleEndian: boolean): number {
  for (let step = 0; step < size; step++) view.setUint8(step, bytes.charCodeAt(at + step));
  return size === 4 ? view.getFloat32(0, littleEndian) : view.getFloat64(0, littleEndian);
}
