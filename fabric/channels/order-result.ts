/** What became of an envelope that was submitted to the channel, and Broadcast's answer to it. */
import type { ItemResult } from '../../api/port.ts';
import type { OrderResult } from './channel.ts';
import type { SubmissionResult } from './envelope-filters.ts';

/** Broadcast has no status for an unknown outcome, so the text of such a 503 ends with this. */
export const unknownOutcomeText = 'the transaction may or may not be ordered';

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
    case 'catching-up':
      return {
        kind: 'unavailable',
        why: `the block with its ID is not readable: ${unknownOutcomeText}`,
      };
    default:
      return { kind: 'unavailable', why: item.detail };
  }
}

/** Fabric's Gateway takes the first of these for success, and compares it word for word. */
const requestExists = 'failed to submit request: request already exists';
const requestProcessed = 'failed to submit request: request already processed';

/** True for the answers to an envelope that an orderer has received before. */
export const isDuplicateAnswer = (info: string): boolean =>
  info === requestExists || info === requestProcessed;

export const accepted: SubmissionResult = { status: 200, info: '' };
export const noLeader: SubmissionResult = { status: 503, info: 'no Raft leader' };
export const badRequest = (info: string): SubmissionResult => ({ status: 400, info });

export function toSubmissionResult(result: OrderResult): SubmissionResult {
  switch (result.kind) {
    case 'accepted':
      return accepted;
    case 'pending':
      return { status: 503, info: requestExists };
    case 'ordered':
      return { status: 503, info: requestProcessed };
    case 'unauthorised':
      return { status: 403, info: 'permission denied' };
    case 'outdated':
    case 'invalid':
      return badRequest(result.why);
    case 'unavailable':
      return { status: 503, info: result.why };
    default:
      return result satisfies never;
  }
}

export const noSuchChannel = badRequest('channel does not exist');
