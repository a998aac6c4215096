/**
 * In the fault model `hybrid` the adversary cannot sign a report. It makes a call of its counter as it makes
 * a message, from fields, and sends the report with which the counter answers.
 */
import type { VotingCall } from '../../../counter/interface.ts';
import { type Fields, fillFrom } from './fields.ts';
import type { Message } from './wire-codec.ts';

const head = '00'.repeat(32);
const report = { replica: 0, view: 0, votedView: 0, sequence: 0, head, signature: '' };

const blankCalls = {
  propose: { kind: 'propose', digests: [head] },
  accept: { kind: 'accept', report },
  leave: { kind: 'leave', view: 0 },
  lead: { kind: 'lead', view: 0, reports: [report] },
} satisfies Record<VotingCall['kind'], VotingCall>;

/** A call of each kind with empty fields, by the name that the adversary has for it. */
export const counterCalls: Readonly<Record<string, Fields>> = Object.fromEntries(
  Object.values(blankCalls).map((call) => [`counter ${call.kind}`, call]),
);

/** A call of each kind with the values of this message, if it carries a report. */
export function counterCallsFrom(fields: Fields): Message[] {
  const calls = 'report' in fields ? Object.entries(counterCalls) : [];
  return calls.map(([kind, blank]) => ({ kind, fields: fillFrom(blank, fields) }));
}
