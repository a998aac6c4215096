/**
 * Estimates the latency of a lone transaction if each orderer had a core and a disk of its own. On
 * shared cores an orderer also waits for the others' work, so its parts are taken in CPU time. A
 * message and a write are taken where they were fastest, because there they waited least.
 */
import type { Wait } from '../submissions.ts';
import {
  cpuTimeOf,
  medianMicros,
  type Role,
  roles,
  type StepName,
  type Transaction,
  timeOf,
} from './steps.ts';

type Part = readonly [name: string, read: (transaction: Transaction) => number];

const work = (role: Role, from: StepName, to: StepName): Part => [
  `${role} works: ${from} to ${to}`,
  (transaction) => cpuTimeOf(transaction[role][to]) - cpuTimeOf(transaction[role][from]),
];

/** All take the time of the batch, which is sent while nothing else runs. Polling can make it 0. */
const message = (name: string): Part => [
  `${name} travels, and wakes its receiver`,
  ({ answering, primary, other }) => {
    const received = Math.min(timeOf(primary['batch received']), timeOf(other['batch received']));
    return Math.max(0, received - timeOf(answering['batch sent']));
  },
];

/** A backup that has read the batch before the proposal was sent did that off the path. */
const workBeforeWrite: Part = [
  'other works: proposal received to write begun, with the batch if that was unread',
  ({ primary, other }) => {
    const isBatchUnread = timeOf(other['batch received']) > timeOf(primary['proposal sent']);
    const first = Math.min(
      cpuTimeOf(other['proposal received']),
      isBatchUnread ? cpuTimeOf(other['batch received']) : Infinity,
    );
    return cpuTimeOf(other['write begun']) - first;
  },
];

/** A durable write, the vote that waits for it, and the way of that vote. */
const round = (prefix: '' | 'second '): Part[] => [
  [
    `the ${prefix}write becomes durable`,
    (transaction) => {
      const durationAt = (role: Role): number =>
        timeOf(transaction[role][`${prefix}write done`]) -
        timeOf(transaction[role][`${prefix}write begun`]);
      return Math.min(...roles.map(durationAt));
    },
  ],
  work('other', `${prefix}write done`, `${prefix}vote sent`),
  message(`the ${prefix}vote`),
];

function partsOf(wait: Wait, hasFastPath: boolean): Part[] {
  const lastVote = hasFastPath ? 'vote sent' : 'second vote sent';
  const afterVotes: Record<Wait, Part[]> = {
    decided: [work('answering', lastVote, 'answer written')],
    certified: [
      work('other', lastVote, 'signature sent'),
      message('the signature'),
      work('answering', 'signed', 'answer written'),
    ],
  };
  return [
    [
      'the request travels, and is read',
      (each) => timeOf(each.answering['request read']) - each.sentMicros,
    ],
    work('answering', 'request read', 'batch sent'),
    message('the batch'),
    work('primary', 'batch received', 'proposal sent'),
    message('the proposal'),
    workBeforeWrite,
    ...round(''),
    ...(hasFastPath ? [] : [work('other', 'vote sent', 'second write begun'), ...round('second ')]),
    ...afterVotes[wait],
    [
      'the answer travels, and is read',
      (each) => each.answeredMicros - timeOf(each.answering['answer written']),
    ],
  ];
}

/** The median of each part. It is undefined if its steps were not seen, and then there is no sum. */
export function estimateCriticalPath(
  transactions: readonly Transaction[],
  wait: Wait,
  hasFastPath: boolean,
) {
  const parts = partsOf(wait, hasFastPath).map(([part, read]) => ({
    part,
    micros: medianMicros(transactions, read),
  }));
  const total = parts.reduce((sum, { micros }) => sum + (micros ?? Number.NaN), 0);
  return { parts, estimateMicros: Number.isNaN(total) ? undefined : total };
}
