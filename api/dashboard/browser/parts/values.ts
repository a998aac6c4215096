/** Shows values that several pages have. */

import type { CreatorJson } from '../../../json-types.ts';
import { type Child, element, h, link } from '../../markup.ts';
import { formatAge, formatCount, formatTime } from '../format.ts';

export const blockLink = (number: string | number): Child =>
  link(`#/blocks/${number}`, `Block ${formatCount(number)}`);

export function drawTime(time: string): Child {
  return [
    element('time', { datetime: time }, formatTime(time)),
    ' ',
    h('span.note', formatAge(time)),
  ];
}

export function drawIdentity({ mspId, fingerprint }: CreatorJson): Child {
  return [
    h('bdi', mspId),
    ' ',
    element('code.note', { title: fingerprint }, fingerprint.slice(0, 8)),
  ];
}
