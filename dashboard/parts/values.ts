/** Shows values and links that several pages have. */

import type { CreatorJson } from '../../api/formats/json-types.ts';
import { type Child, element, h, link } from '../../api/pages/markup.ts';
import { encodeName, formatAge, formatCount, formatTime } from '../format.ts';

export const blockLink = (number: string | number): Child =>
  link(`#/blocks/${number}`, `Block ${formatCount(number)}`);

export const creatorUrl = (name: string): string => `#/creators/${encodeName(name)}`;

export function drawTime(time: string): Child {
  return [
    element('time', { datetime: time }, formatTime(time)),
    ' ',
    h('span.note', formatAge(time)),
  ];
}

/** SHA-256 of no bytes: an envelope such as that of block 0 has no creator. */
const noFingerprint = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';

export function drawIdentity({ mspId, fingerprint }: CreatorJson): Child {
  if (fingerprint === noFingerprint) return h('span.note', 'none');
  return [
    h('bdi', mspId),
    ' ',
    link(creatorUrl(fingerprint), element('code', { title: fingerprint }, fingerprint.slice(0, 8))),
  ];
}

/** `href` is false where there is nothing. Such a link stays in place, so that it keeps the focus. */
type PagerLink = readonly [text: string, href: string | false];

/** Links to other parts of a list or of the chain. */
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
