/** Links to other parts of a list or of the chain. */
import { type Child, element } from '../../api/pages/markup.ts';

/** `href` is false where there is nothing. Such a link stays in place, so that it keeps the focus. */
export type PagerLink = readonly [text: string, href: string | false];

export function drawPager(label: string, ...links: readonly PagerLink[]): Child {
  return element(
    'nav.segments',
    { 'aria-label': label },
    links.map(([text, href]) =>
      element(
        'a',
        href === false ? { role: 'link', 'aria-disabled': 'true', tabindex: -1 } : { href },
        text,
      ),
    ),
  );
}
