/** Readable digests of batches (`b/7`) and proposals (`1 [a/1 b/1]`), for tests and transcripts. */

import type { NewView, ViewChange } from '../../orderer/consensus/pbft/message.ts';
import type { Digests } from '../../orderer/consensus/pbft/state.ts';
import type { Digest, Proposal, Reference, View } from '../../orderer/consensus/types.ts';

/** `b/7` is batch 7 of replica 1. */
export function reference(name: string): Reference {
  const [letter = 'a', number = '1'] = name.split('/');
  const origin = letter.charCodeAt(0) - 'a'.charCodeAt(0);
  return { origin, incarnation: 1, number: Number(number), digest: name, count: 1, bytes: 1 };
}

/** The proposal with a digest such as `1 [a/1 b/1]`. */
export function proposalOf(digest: Digest): Proposal {
  const [, sequence = '', config, names] = /^(\d+) (?:null|(config )?\[(.*)\])$/.exec(digest) ?? [];
  const references = names === undefined ? [] : names.split(' ').map(reference);
  const kind = config === undefined ? 'batches' : 'config';
  const content = references.length === 0 ? 'null' : kind;
  return { content, sequence: Number(sequence), time: 0, references };
}

export const batchName = ({ origin, number }: Reference): string =>
  `${'abcdefghijklmnopqrstuvwxyz'[origin]}/${number}`;

/** `1 [a/1 b/1]`, `2 config [c/1]`. Without the time, which is constant where these are used. */
export function proposalText({ sequence, content, references }: Proposal): string {
  if (content === 'null') return `${sequence} null`;
  return `${sequence} ${content === 'config' ? 'config ' : ''}[${references.map(batchName).join(' ')}]`;
}

export const digests: Digests = {
  proposal: proposalText,
  viewChange: (message) => JSON.stringify({ ...message, proof: '' }),
};

/** A new-view with these view-changes and without choices. */
export function newViewOf(view: View, viewChanges: readonly ViewChange[]): NewView {
  const named = viewChanges.map((message) => ({
    replica: message.from,
    digest: digests.viewChange(message),
  }));
  return { kind: 'new-view', view, viewChanges: named, choices: [], proof: 'signed' };
}
