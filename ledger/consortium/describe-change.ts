/** Says in sentences how two configs differ. Members sign by these sentences, so no name can add or hide one. */

import { toHex } from '../../base/text.ts';
import { administratorKeys } from '../config/administrators.ts';
import type { NextConfig } from '../config/config.ts';
import { memberOf } from '../config/consortium.ts';
import type { ConsenterEntry } from '../config/membership.ts';
import { type ChannelSettings, defaultSettings } from '../config/settings.ts';
import { describeCreator } from '../creator.ts';
import { serializedIdentity } from '../envelope.ts';
import { portableSha256 } from '../portable-hashes.ts';
import { agreedPartOf } from './agreed-part.ts';

type Before = NextConfig | undefined;

/** Without `before`, it describes all of `after`. Empty if only a new epoch begins. */
export function describeChange(before: Before, after: NextConfig): string[] {
  return [
    ...describeWritersAndSettings(before, after),
    ...describeLists(channelsOf(before), channelsOf(after)),
    ...describeLists(administratorsOf(before), administratorsOf(after)),
    ...describeSeats(before, after),
  ];
}

export const describeWritersAndSettings = (before: Before, after: NextConfig): string[] => [
  ...describeWriters(before, after),
  ...describeSettings(before?.settings ?? defaultSettings, after.settings),
];

/** 160 bits, as in the id of a proposal. */
const digitsShown = 40;

const keyOf = (identity: Uint8Array): string =>
  describeCreator(portableSha256, identity).fingerprint.slice(0, digitsShown);

/** The beginning of the fingerprint of a key in PEM. */
export const describeKey = (pem: string): string => keyOf(serializedIdentity('', pem));

/** Text of other parties, in printable ASCII. It has quotes unless it is one plain word. */
function quote(text: string): string {
  if (/^[\w.:/[\]-]+$/.test(text)) return text;
  const toEscape = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(text).replace(/[^ -~]/g, toEscape);
}

/** `id` differs whenever the entry does, even where the text does not show it. */
type Entry = { readonly id: string; readonly text: string };

function describeLists(before: readonly Entry[], after: readonly Entry[]): string[] {
  return [
    ...subtract(before, after).map(({ text }) => `Removes ${text}.`),
    ...subtract(after, before).map(({ text }) => `Adds ${text}.`),
  ];
}

/** An entry that is repeated counts each time. */
function subtract(entries: readonly Entry[], others: readonly Entry[]): Entry[] {
  const counts = new Map<string, number>();
  for (const { id } of others) counts.set(id, (counts.get(id) ?? 0) + 1);
  return entries.filter(({ id }) => counts.set(id, (counts.get(id) ?? 0) - 1).get(id)! < 0);
}

const channelsOf = (config: Before): Entry[] =>
  (config?.consortium?.channels ?? []).map(({ name, genesis }) => ({
    id: `${name} ${toHex(genesis)}`,
    text: `the channel ${name}`,
  }));

const administratorsOf = (config: Before): Entry[] =>
  (config ? administratorKeys(config) : []).map(({ id, name, identity, isSpare }) => ({
    id: `${isSpare && id} ${toHex(identity)}`,
    text: `the ${isSpare ? 'spare key' : 'key'} ${keyOf(identity)} of ${name}`,
  }));

function describeWriters(before: Before, after: NextConfig): string[] {
  if (after.kind === 'fabric') return [];
  const [old, next] = [before && agreedPartOf(before), agreedPartOf(after)];
  const toEntry = (writer: Uint8Array): Entry => ({
    id: toHex(writer),
    text: `the writer ${keyOf(writer)} with the name ${quote(describeCreator(portableSha256, writer).mspId)}`,
  });
  const seats = next.seats.flatMap(({ orderer, member, isWriter }) => {
    const wasWriter = old?.seats.find((seat) => seat.orderer === orderer)?.isWriter ?? true;
    const who = `orderer ${orderer}${member ? ` and the client of ${member.name}` : ''}`;
    return isWriter === wasWriter ? [] : `${isWriter ? 'Allows' : 'Forbids'} ${who} to write.`;
  });
  return [...describeLists(old?.writers.map(toEntry) ?? [], next.writers.map(toEntry)), ...seats];
}

function describeSettings(before: ChannelSettings, after: ChannelSettings): string[] {
  return (Object.keys(after) as (keyof ChannelSettings)[])
    .filter((name) => before[name] !== after[name])
    .map((name) => {
      const former = before === defaultSettings ? '' : ` from ${before[name]}`;
      return `Sets ${name}${former} to ${after[name]}. ${settingMeanings[name]}`;
    });
}

function describeSeats(before: Before, after: NextConfig): string[] {
  const idsOf = (config: Before) => config?.consenters.map(({ id }) => id) ?? [];
  const [oldIds, newIds] = [idsOf(before), idsOf(after)];
  // Unless a sentence says otherwise, the orderers keep their order, and new ones follow them.
  const ids = [...new Set([...oldIds, ...newIds])];
  const isReordered = ids.filter((id) => newIds.includes(id)).join() !== newIds.join();
  return [
    ...ids.flatMap((id) => describeSeat(id, before, after)),
    ...(isReordered ? [`Changes the order of the orderers to ${newIds.join(', ')}.`] : []),
  ];
}

function describeSeat(id: number, before: Before, after: NextConfig): string[] {
  const [old, next] = [before, after].map((config) =>
    config?.consenters.find((consenter) => consenter.id === id),
  );
  const [oldMember, member] = [before && memberOf(before, id), memberOf(after, id)];
  const hasLeft = old && (!next || (oldMember && oldMember.name !== member?.name));
  const lines = hasLeft
    ? [`Removes ${oldMember ? `the member ${oldMember.name} and its ` : ''}orderer ${id}.`]
    : [];
  if (next === undefined) return lines;
  if (member && member.name !== oldMember?.name)
    lines.push(
      `Adds the member ${member.name} with the key ${describeKey(member.key)}, and its orderer ${id}.`,
    );
  else if (member && member.key !== oldMember?.key)
    lines.push(`Changes the key of the member ${member.name} to ${describeKey(member.key)}.`);
  else if (old === undefined) lines.push(`Adds orderer ${id}.`);
  const known = old && !hasLeft ? factsOf(old) : [];
  const facts = factsOf(next).filter((fact) => !known.includes(fact));
  const orderer = `orderer ${id}${member ? ` of ${member.name}` : ''}`;
  if (facts.length > 0) lines.push(`Gives ${orderer} ${facts.join(', ')}.`);
  if (!hasLeft && old?.clientKey && !next.clientKey)
    lines.push(`Removes the client key of ${orderer}.`);
  return lines;
}

function factsOf({ identity, addresses, host, port, clientKey, counter }: ConsenterEntry) {
  return [
    `the key ${describeKey(identity)}`,
    ...(clientKey ? [`the client key ${describeKey(clientKey)}`] : []),
    ...(counter ? [`the counter ${toHex(counter.key)}`] : []),
    addresses
      ? `the addresses ${quote(addresses.api)} and ${quote(addresses.transport)}`
      : `the address ${quote(`${host}:${port}`)}`,
  ];
}

/** What each channel setting means, for a member who is asked to sign a change of it. */
const settingMeanings: Readonly<Record<keyof ChannelSettings, string>> = {
  faultModel: 'It says which faults the channel tolerates.',
  writers: 'It says who may submit transactions.',
  verify: 'It says how many orderers verify the signature of a transaction.',
  fastPath: 'It lets one round of votes decide if all orderers vote alike.',
  strictBlocks: 'It ties each block to its chain, and forbids repeated transactions.',
  hardened: 'It switches on the newest rules against faulty orderers.',
  proofs:
    'It makes the orderers keep a log that proves single transactions. Switching it off ends that log for good.',
  pruning: 'Each orderer may then delete old blocks. This cannot be undone.',
  envelopeBytesMax: 'That is the size of the largest transaction, in bytes.',
  batchBytesMax: 'That is the size at which a batch of transactions is full, in bytes.',
  batchEnvelopesMax: 'That is the number of transactions at which a batch is full.',
  referencesMax: 'That is the largest number of batches in a block.',
  blockEnvelopesMax: 'That is the largest number of transactions in a block.',
  blockBytesPreferred: 'That is the size up to which a block is filled, in bytes.',
  blockBytesMax: 'That is the largest size of a block, in bytes.',
  duplicateWindow:
    'That is the number of transactions that each orderer keeps in memory. Once pruning is allowed, it can never be raised.',
  depth: 'That is the number of blocks on which the orderers may vote at a time.',
  uncertifiedBytesMax: 'The order pauses while more bytes than that wait for their signatures.',
  checkpointInterval: 'That is the number of decisions between two protocol checkpoints.',
  window: 'That is the number of decisions that may follow the newest protocol checkpoint.',
};
