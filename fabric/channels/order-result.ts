/** What became of an envelope that was submitted to the channel, as the services see it. */
import type { ItemResult } from '../../api/port.ts';
import type { OrderResult } from './channel.ts';

/** Undefined if the envelope was accepted. */
export function orderResult(item: ItemResult): OrderResult | undefined {
  if (item.kind === 'admitted') {
    if (!item.duplicate) return undefined;
    return { kind: item.status === 'admitted' ? 'pending' : 'ordered' };
  }
  switch (item.code) {
    case 'bad-signature':
    case 'not-a-writer':
      return { kind: 'unauthorised' };
    case 'identity-conflict':
      return { kind: item.place === undefined ? 'pending' : 'ordered' };
    case 'config-outdated':
      return { kind: 'outdated', why: item.detail };
    case 'bad-envelope':
    case 'wrong-type':
    case 'no-such-channel':
    case 'too-large':
    case 'config-unauthorised':
    case 'config-invalid':
      return { kind: 'invalid', why: item.detail };
    default:
      return { kind: 'unavailable', why: item.detail };
  }
}
