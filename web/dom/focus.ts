/** Keeps the keyboard's focus where its user works, when drawing removes or moves the element that has it. */

/** The element that had the focus before a dialog took it, and its ancestors. */
let opener: readonly HTMLElement[] = [];

/** Calls `draw`, and opens a dialog that it has added. Lost focus goes to its former element, or to the nearest ancestor that remains. */
export function keepingFocus(draw: () => void): void {
  const wasOpen = document.querySelector("dialog") !== null;
  if (!wasOpen) opener = lineOf(document.activeElement);
  draw();
  const dialog = document.querySelector("dialog");
  if (dialog !== null) {
    if (!dialog.open) dialog.showModal();
  } else if (document.activeElement === document.body) {
    const heir = opener.find(({ isConnected }) => isConnected);
    if (heir !== undefined && heir.tabIndex < 0) heir.tabIndex = -1;
    heir?.focus({ preventScroll: true });
  }
}

function lineOf(element: Element | null): readonly HTMLElement[] {
  if (!(element instanceof HTMLElement) || element === document.body) return [];
  return [element, ...lineOf(element.parentElement)];
}
