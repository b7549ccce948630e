/**
 * Makes a part of the page look as its data says, and touches only what has changed: focus, selection and scrolling stay.
 */
import { type Attributes, type ElementData, isListener } from "./element.ts";

const SVG = "http://www.w3.org/2000/svg";

/** What was last drawn into each element. */
const drawn = new WeakMap<Node, ElementData>();

/** Makes `children` the content of `parent`. */
export function draw(parent: Element, children: readonly (ElementData | string)[]): void {
  const keyed = new Map<string | number, Element>();
  for (const child of parent.children) {
    const key = drawn.get(child)?.attributes.key;
    if (key !== undefined) keyed.set(key, child);
  }
  let place: Node | null = parent.firstChild;
  for (const child of children) {
    const node = typeof child === "string" ? textAt(place, child) : elementAt(place, child, keyed);
    if (node === place) place = place.nextSibling;
    else parent.insertBefore(node, place);
  }
  while (place !== null) {
    const next: Node | null = place.nextSibling;
    parent.removeChild(place);
    place = next;
  }
}

function textAt(place: Node | null, text: string): Node {
  if (!(place instanceof Text)) return document.createTextNode(text);
  if (place.data !== text) place.data = text;
  return place;
}

function elementAt(
  place: Node | null,
  data: ElementData,
  keyed: ReadonlyMap<string | number, Element>,
): Element {
  const { key } = data.attributes;
  const candidate = key === undefined ? place : (keyed.get(key) ?? null);
  const before = candidate === null ? undefined : drawn.get(candidate);
  if (before === data && candidate instanceof Element) return candidate;
  const fits = before !== undefined && before.tag === data.tag && before.attributes.key === key;
  const element = fits && candidate instanceof Element ? candidate : made(data);
  setAttributes(element, data.attributes, fits ? before.attributes : {});
  draw(element, data.children);
  drawn.set(element, data);
  return element;
}

function made({ tag, isDrawing }: ElementData): Element {
  return isDrawing ? document.createElementNS(SVG, tag) : document.createElement(tag);
}

function setAttributes(element: Element, now: Attributes, before: Attributes): void {
  for (const name of Object.keys(before)) if (!(name in now)) setAttribute(element, name, undefined);
  for (const [name, value] of Object.entries(now))
    if (value !== before[name]) setAttribute(element, name, value);
}

function setAttribute(element: Element, name: string, value: unknown): void {
  if (name === "key") return;
  if (name === "style") setStyle(element, value);
  // Once somebody has chosen, the attribute says nothing more.
  else if (element instanceof HTMLOptionElement && name === "selected") element.selected = value === true;
  else if (element instanceof HTMLInputElement && name === "checked") element.checked = value === true;
  else if (element instanceof HTMLInputElement && name === "value") element.value = String(value);
  else if (name.startsWith("on")) Object.assign(element, { [name]: isListener(value) ? value : null });
  else if (value === undefined || value === null || value === false) element.removeAttribute(name);
  else element.setAttribute(name, value === true ? "" : String(value));
}

/** By the style itself: the page's policy forbids the attribute. */
function setStyle(element: Element, style: unknown): void {
  if (!(element instanceof HTMLElement || element instanceof SVGElement)) return;
  for (const [name, value] of Object.entries(style ?? {})) element.style.setProperty(name, String(value));
}
