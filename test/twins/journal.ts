/**
 * The journal of a process that may restart. Its records become durable at the next `votes` round, and
 * effects wait for them as `consensus/effect.ts` requires. Plain data, which is copied with its cluster.
 */
import type { Effect } from '../../orderer/consensus/effect.ts';
import type { RecordCodec, Tagged } from '../../orderer/consensus/interface.ts';

export type Journal = {
  readonly durable: Tagged[];
  /** The first `persist` that is not durable, and all effects behind it. */
  waiting: Effect<Tagged, Tagged>[];
};

/** True if the effect has to wait for the journal, which then holds it. */
export function holdBack(
  { waiting }: Journal,
  records: Pick<RecordCodec<Tagged>, 'changesView'>,
  effect: Effect<Tagged, Tagged>,
): boolean {
  const isEarly = effect.kind === 'multicast' && effect.early === true;
  const mustWait =
    effect.kind === 'persist' ||
    waiting.some(
      (each) => each.kind === 'persist' && (!isEarly || records.changesView(each.record)),
    );
  if (mustWait) waiting.push(effect);
  return mustWait;
}

/** Makes the records durable. Returns the effects that waited for them. */
export function sync(journal: Journal): Effect<Tagged, Tagged>[] {
  const { waiting } = journal;
  journal.waiting = [];
  for (const effect of waiting) if (effect.kind === 'persist') journal.durable.push(effect.record);
  return waiting;
}
