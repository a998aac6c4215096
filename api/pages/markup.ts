/**
 * Markup as plain data. `html.ts` turns it into text on the server, and `dashboard/dom.ts` into nodes.
 * Neither has a way to insert markup from a string, so text from the chain or a peer stays text.
 */
import { markHiddenCharacters } from '../../base/hidden-characters.ts';

/** Only browsers call these. Each one declares the type of its event. */
type Listener = (event: never) => void;

/** An attribute that is `false` or `undefined` is absent. Names with `on` are listeners. */
export type Attributes = Readonly<Record<string, string | number | boolean | undefined | Listener>>;

export class Markup {
  readonly tag: string;
  readonly attributes: Attributes;
  /** An absent child is an empty string, so that its siblings keep their positions. */
  readonly children: readonly (Markup | string)[];

  constructor(tag: string, attributes: Attributes, children: Markup['children']) {
    this.tag = tag;
    this.attributes = attributes;
    this.children = children;
  }
}

export type Child = Markup | string | number | false | null | undefined | readonly Child[];

/**
 * Creates an element. `selector` is its tag and its classes, such as `p.note.small`. Attributes are
 * passed only to `element`, so that an object in a response is never taken for them.
 */
export function h(selector: string, ...children: readonly Child[]): Markup {
  return element(selector, {}, ...children);
}

export function element(
  selector: string,
  attributes: Attributes,
  ...children: readonly Child[]
): Markup {
  const [tag = '', ...classes] = selector.split('.');
  const all = classes.length === 0 ? attributes : { class: classes.join(' '), ...attributes };
  return new Markup(tag, all, flatten(children));
}

export function link(href: string, ...children: readonly Child[]): Markup {
  return element('a', { href }, ...children);
}

export function flatten(child: Child): (Markup | string)[] {
  if (Array.isArray(child)) return child.flatMap(flatten);
  if (child instanceof Markup) return [child];
  return [child === false || child === null || child === undefined ? '' : makeVisible(`${child}`)];
}

/** Replaces characters that could hide or disguise text by their code points. */
export function makeVisible(text: string): string {
  return markHiddenCharacters(text, (character) => {
    const code = character.codePointAt(0) ?? 0;
    return `⟨U+${code.toString(16).toUpperCase().padStart(4, '0')}⟩`;
  });
}

/** A sentence of the API, in which backticks mark code. */
export function prose(text: string): Child {
  return text.split('`').map((part, index) => (index % 2 === 0 ? part : h('code', part)));
}
