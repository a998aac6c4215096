/**
 * The proposals with which a view starts (protocol.md §8). They include all that may have been
 * decided in earlier views. Conditions A1 and A2 (Castro and Liskov, TOCS 2002) preserve decisions by
 * COMMITs, and rule B those of the fast path.
 */

import { nullProposal } from '../shared/proposing.ts';
import type { CheckpointCertificate, Digest, Sequence } from '../types.ts';
import type { Entry, NewView, ViewChange } from './message.ts';
import type { CoreConfig } from './state.ts';

export type ViewStart = {
  /** The highest checkpoint in the view-changes: the view begins above it. */
  readonly checkpoint: CheckpointCertificate;
  readonly choices: NewView['choices'];
};

/**
 * Chooses a digest for every sequence above the highest checkpoint in these view-changes, up to the
 * highest sequence in any P or Q. Returns undefined if they do not suffice for some sequence.
 * Depends on its arguments only, so all replicas compute the same.
 */
export function computeViewStart(
  config: CoreConfig,
  viewChanges: readonly ViewChange[],
): ViewStart | undefined {
  const [first, ...rest] = viewChanges.map(({ checkpoint }) => checkpoint);
  if (first === undefined) return undefined;
  const checkpoint = rest.reduce((a, b) => (b.sequence > a.sequence ? b : a), first);
  const prepared = groupBy(
    'sequence',
    viewChanges.flatMap((message) => message.prepared),
  );
  const prePrepared = groupBy(
    'sequence',
    viewChanges.flatMap((message) => message.prePrepared),
  );
  const highestSequence = Math.max(checkpoint.sequence, ...prepared.keys(), ...prePrepared.keys());
  const choices: { sequence: Sequence; digest: Digest }[] = [];
  for (let sequence = checkpoint.sequence + 1; sequence <= highestSequence; sequence++) {
    const digest = chooseDigest(
      config,
      viewChanges.length,
      sequence,
      prepared.get(sequence) ?? [],
      prePrepared.get(sequence) ?? [],
    );
    if (digest === undefined) return undefined;
    choices.push({ sequence, digest });
  }
  return { checkpoint, choices };
}

function groupBy<Key extends keyof Entry>(
  key: Key,
  entries: readonly Entry[],
): Map<Entry[Key], Entry[]> {
  const groups = new Map<Entry[Key], Entry[]>();
  for (const entry of entries) {
    const group = groups.get(entry[key]);
    if (group === undefined) groups.set(entry[key], [entry]);
    else group.push(entry);
  }
  return groups;
}

/**
 * `prepared` has at most one entry of each of the `count` view-changes, `prePrepared` at most one
 * per view-change and digest.
 */
function chooseDigest(
  config: CoreConfig,
  count: number,
  sequence: Sequence,
  prepared: readonly Entry[],
  prePrepared: readonly Entry[],
): Digest | undefined {
  const isUnopposed = ({ digest, view }: Entry): boolean => {
    const conflicting = prepared.filter(
      (entry) => entry.view > view || (entry.view === view && entry.digest !== digest),
    );
    return count - conflicting.length >= config.quorum;
  };
  // A Byzantine replica can name thousands of digests for one sequence.
  const byDigest = groupBy('digest', prePrepared);
  const isGenuine = ({ digest, view }: Entry): boolean => {
    const supporting = (byDigest.get(digest) ?? []).filter((entry) => entry.view >= view);
    return supporting.length >= config.f + 1;
  };
  // A1 and A2.
  const chosen = newestFirst(prepared).find((entry) => isUnopposed(entry) && isGenuine(entry));
  const isNothingPrepared = count - prepared.length >= config.quorum;
  if (chosen === undefined && !isNothingPrepared) return undefined;
  if (config.fastPath === true) {
    // B. A fast decision leaves nothing in P. But every quorum has f+1 correct replicas with it in
    // Q, and they have voted for nothing else since. The higher view wins, and P wins a tie.
    const later = prePrepared.filter(({ view }) => view > (chosen?.view ?? -1));
    const voted = newestFirst(later).find(isGenuine);
    if (voted !== undefined) return voted.digest;
  }
  return chosen?.digest ?? config.digests.proposal(nullProposal(sequence));
}

/** By descending view, then by ascending digest. */
function newestFirst(entries: readonly Entry[]): Entry[] {
  return [...entries].sort((a, b) => b.view - a.view || (a.digest < b.digest ? -1 : 1));
}
