/**
 * Makes the document equal to markup, with few changes: focus, selection, typed text and open
 * details survive the redraw of each second. Children are compared by position.
 */
import { type Attributes, type Markup, makeVisible } from '../api/pages/markup.ts';

const svgNamespace = 'http://www.w3.org/2000/svg';

/** The markup that each element was last drawn from. */
const drawn = new WeakMap<Node, Markup>();

/** A changed attribute `key` replaces the element, which resets its state. */
export function drawChildren(parent: Element, children: Markup['children']): void {
  let node: ChildNode | null = parent.firstChild;
  for (const child of children) {
    const current: ChildNode =
      node !== null && isSameKind(node, child) ? node : createNode(parent, child);
    if (node === null) parent.append(current);
    else if (current !== node) node.replaceWith(current);
    if (typeof child !== 'string') drawElement(current as Element, child);
    else if (current.nodeValue !== child) current.nodeValue = child;
    node = current.nextSibling;
  }
  while (node !== null) {
    const surplus: ChildNode = node;
    node = node.nextSibling;
    surplus.remove();
  }
}

function isSameKind(node: Node, child: Markup | string): boolean {
  if (typeof child === 'string') return node.nodeType === Node.TEXT_NODE;
  const before = drawn.get(node);
  return before?.tag === child.tag && before.attributes['key'] === child.attributes['key'];
}

function createNode(parent: Element, child: Markup | string): ChildNode {
  if (typeof child === 'string') return document.createTextNode(child);
  return child.tag === 'svg' || parent.namespaceURI === svgNamespace
    ? document.createElementNS(svgNamespace, child.tag)
    : document.createElement(child.tag);
}

function drawElement(element: Element, markup: Markup): void {
  const before = drawn.get(element);
  const old = before?.attributes ?? {};
  drawn.set(element, markup);
  for (const name of new Set([...Object.keys(old), ...Object.keys(markup.attributes)])) {
    const value = markup.attributes[name];
    if (name !== 'key' && value !== old[name]) setAttribute(element, name, value);
  }
  // The content of an element that never has children in the markup belongs to `boot.ts`.
  if (markup.children.length > 0 || before?.children.length) drawChildren(element, markup.children);
}

function setAttribute(element: Element, name: string, value: Attributes[string]): void {
  if (name.startsWith('on')) element.addEventListener(name.slice(2), callListener);
  else if (value === undefined || value === false) element.removeAttribute(name);
  else element.setAttribute(name, value === true ? '' : makeVisible(`${value}`));
}

function callListener(event: Event): void {
  const listener = drawn.get(event.currentTarget as Node)?.attributes[`on${event.type}`];
  if (typeof listener === 'function') listener(event as never);
}

/** The listener of a form with one text field. */
export function onSubmitted(handle: (text: string, field: HTMLInputElement) => void) {
  return (event: SubmitEvent): void => {
    event.preventDefault();
    const field = (event.currentTarget as HTMLFormElement).querySelector('input');
    if (field !== null) handle(field.value, field);
  };
}

/** Lets the user save bytes or text as a file. A plain link could not send the token. */
export function saveFile(name: string, content: Uint8Array | string): void {
  const blob = new Blob([content.slice()], { type: 'application/octet-stream' });
  const anchor = document.createElement('a');
  anchor.href = URL.createObjectURL(blob);
  anchor.download = name;
  anchor.click();
  setTimeout(() => URL.revokeObjectURL(anchor.href), 60_000);
}
