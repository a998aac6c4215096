/** Finds the steps of each transaction in the events of the orderers, and takes their medians. */
import { medianOf } from '../../harness/contest.ts';
import { type Event, type EventKind, eventKinds } from './events.ts';

/** `answering` is the backup to which the client submits, and `other` is another backup. */
export const roles = ['answering', 'primary', 'other'] as const;
export type Role = (typeof roles)[number];

/** Without the fast path, these follow the first vote. */
const secondRound = ['second write begun', 'second write done', 'second vote sent'] as const;
export type StepName = EventKind | (typeof secondRound)[number];

const steps = (eventKinds as readonly StepName[]).flatMap((kind) =>
  kind === 'vote sent' ? [kind, ...secondRound] : kind,
);

/**
 * A step is the first event of its kind, or the first one after the step that it needs. So work that
 * is left over from the transaction before does not count. Of several steps, it needs the first
 * listed one that this orderer has.
 */
const neededSteps: Partial<Record<StepName, readonly StepName[]>> = {
  'write begun': ['proposal received', 'batch received'],
  'write done': ['write begun'],
  'vote sent': ['write done'],
  'second write begun': ['write begun'],
  'second write done': ['write done'],
  'second vote sent': ['vote sent'],
  assembled: ['decided'],
  signed: ['decided'],
  'signature sent': ['signed'],
  certified: ['decided'],
};

/** The times at which the client sent a request, had its answer, and sent the next one. */
export type Request = {
  readonly sentMicros: number;
  readonly answeredMicros: number;
  readonly endMicros: number;
};

type Steps = Partial<Record<StepName, Event>>;
export type Transaction = Request & Readonly<Record<Role, Steps>>;

/** Requests and events are in the order of their times. */
export function findTransactions(
  requests: readonly Request[],
  events: Readonly<Record<Role, readonly Event[]>>,
): Transaction[] {
  const [answering, primary, other] = roles.map((role) =>
    splitEvents(requests, events[role]).map(findSteps),
  );
  return requests.map((request, index) => ({
    ...request,
    answering: answering![index]!,
    primary: primary![index]!,
    other: other![index]!,
  }));
}

function splitEvents(requests: readonly Request[], events: readonly Event[]): Event[][] {
  let index = 0;
  const skipTo = (micros: number): number => {
    while (index < events.length && events[index]!.micros < micros) index++;
    return index;
  };
  return requests.map(({ sentMicros, endMicros }) =>
    events.slice(skipTo(sentMicros), skipTo(endMicros)),
  );
}

function findSteps(events: readonly Event[]): Steps {
  const found: Steps = {};
  for (const name of steps) {
    const [kind, after = []] = [name.replace('second ', ''), neededSteps[name]];
    const needed = after.map((step) => found[step]).find((event) => event !== undefined);
    if (after.length > 0 && needed === undefined) continue;
    const first = needed === undefined ? 0 : events.indexOf(needed) + 1;
    const event = events.slice(first).find((each) => each.kind === kind);
    if (event !== undefined) found[name] = event;
  }
  return found;
}

/** The median of a figure in whole µs. Undefined unless most of the transactions have it. */
export function medianMicros(
  transactions: readonly Transaction[],
  read: (transaction: Transaction) => number,
): number | undefined {
  const values = transactions.map(read).filter(Number.isFinite);
  return values.length > transactions.length / 2 ? Math.round(medianOf(values)) : undefined;
}

/** These two are NaN for a step that was not taken. */
export const timeOf = (event: Event | undefined): number => event?.micros ?? Number.NaN;
export const cpuTimeOf = (event: Event | undefined): number => event?.cpuMicros ?? Number.NaN;

type StepFigures = {
  /** Since the client sent the request. */
  readonly atMicros: number;
  /** CPU time of the orderer since its first step for this transaction. */
  readonly workedMicros: number | undefined;
};

/** The steps that most transactions have at one of the orderers. */
export function summarizeSteps(transactions: readonly Transaction[]) {
  return steps.flatMap((step) => {
    const figures: Partial<Record<Role, StepFigures>> = {};
    for (const role of roles) {
      const atMicros = medianMicros(
        transactions,
        (each) => timeOf(each[role][step]) - each.sentMicros,
      );
      const workedMicros = medianMicros(
        transactions,
        (each) =>
          cpuTimeOf(each[role][step]) - Math.min(...Object.values(each[role]).map(cpuTimeOf)),
      );
      if (atMicros !== undefined) figures[role] = { atMicros, workedMicros };
    }
    return Object.keys(figures).length > 0 ? [{ step, ...figures }] : [];
  });
}
