/** The trusted counters of a REST network, as its channel configs list them. */
import type { CounterMember } from '../../counter/interface.ts';
import { type CounterEntry, parseCounter } from '../../ledger/counters.ts';

export const toCounterEntry = ({ key, instance }: CounterMember): CounterEntry =>
  parseCounter(`${key}:${instance}`)!;
