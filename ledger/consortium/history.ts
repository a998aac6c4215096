/** Reads from a verified config block how it came about. */

import { type Block, parseBlock } from '../block.ts';
import { parseCertificate } from '../certificate.ts';
import { approvingAdministrators, votersOf } from '../config/administrators.ts';
import { parseUpdate, statedValue, type UpdateEnvelope } from '../config/approval.ts';
import { type ChannelConfig, channelConfig } from '../config/config.ts';
import { memberOf } from '../config/consortium.ts';
import { isOperatorRestart } from '../config/operator-restart.ts';
import type { Crypto } from '../crypto-interface.ts';
import { serializedIdentity } from '../envelope.ts';
import { empty, equalBytes } from '../protobuf.ts';
import { tallyApprovals } from './approvals.ts';
import { foundingBlock } from './founding.ts';
import { approvalsIn, excerptIn } from './member-update.ts';
import { foundedBy, parseExcerpt, partFor, proposalId, type Terms } from './terms.ts';

export type Approvers = {
  readonly kind: 'founding' | 'agreed' | 'own' | 'administrators' | 'new-epoch' | 'restart';
  /** Who has signed. Block 0 has no signatures, so there they are its members. Empty under Fabric's rules. */
  readonly names: readonly string[];
  /** The id of the proposal. */
  readonly proposal?: string;
};

const updateIn = (block: Block | undefined) => parseUpdate(block?.data[0] ?? empty);

function termsIn(crypto: Crypto, update: UpdateEnvelope | undefined): Terms | undefined {
  const excerpt = update && excerptIn(update);
  const terms = excerpt && parseExcerpt(crypto, excerpt);
  return typeof terms === 'string' ? undefined : terms;
}

const namesOf = (named: readonly { readonly name: string }[]) => [
  ...new Set(named.map(({ name }) => name)),
];

/** `before`: the config in force before the block; undefined for block 0. */
export function approversOf(
  crypto: Crypto,
  before: ChannelConfig | undefined,
  configBlock: Uint8Array,
): Approvers {
  if (before === undefined) {
    const { members = [], revision } = channelConfig(crypto, configBlock).consortium ?? {};
    return {
      kind: 'founding',
      names: namesOf(members),
      ...(revision && { proposal: proposalId(revision) }),
    };
  }
  const block = parseBlock(configBlock)!;
  if (isOperatorRestart(crypto, before, block)) {
    const ids = parseCertificate(block.metadata)?.signatures.map(({ consenter }) => consenter);
    return {
      kind: 'restart',
      names: namesOf(votersOf(before).voters.filter(({ id }) => ids?.includes(id))),
    };
  }
  const update = updateIn(block);
  if (update === undefined) return { kind: 'administrators', names: [] };
  const terms = termsIn(crypto, update);
  if (terms !== undefined) {
    const { parties } = tallyApprovals(crypto, before, terms, approvalsIn(update));
    const names = namesOf(parties.filter(({ hasApproved }) => hasApproved));
    return { kind: partFor(terms, before.channel)?.kind ?? 'agreed', names, proposal: terms.id };
  }
  if (statedValue(update.approved.statement, before.channel, 'restart') === undefined)
    return {
      kind: 'administrators',
      names: namesOf(approvingAdministrators(crypto, before, update.approved)),
    };
  const names = before.consenters
    .filter(({ mspId, identity }) =>
      equalBytes(serializedIdentity(mspId, identity), update.headers.creator),
    )
    .map(({ id }) => memberOf(before, id)?.name ?? `orderer ${id}`);
  return { kind: 'new-epoch', names };
}

/** Block 0 of each channel that this config block of the first channel founds. */
export function foundedBlocks(crypto: Crypto, configBlock: Uint8Array): Uint8Array[] {
  const terms = termsIn(crypto, updateIn(parseBlock(configBlock)));
  if (terms === undefined) return [];
  const first = channelConfig(crypto, configBlock);
  return foundedBy(partFor(terms, first.channel)).map((channel) =>
    foundingBlock(crypto, terms, { channel, first }),
  );
}
