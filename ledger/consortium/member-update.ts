/**
 * Creates and validates the config update that carries terms and their approvals. It has no creator and no signature.
 * So when a new epoch or an own change has come first, anyone can make it again from the same approvals.
 *
 * The origin checks the expiry of the terms by its clock, and the time of the block decides. Voters leave that to the
 * block, because a batch that became invalid would hold up its origin. For an own change the time of the epoch
 * decides, so that each one which pauses the order is counted.
 *
 * Under an owner, the administrators are the quorum, and the epoch's id is the revision. Terms that give each
 * consenter a member end the power of the administrators.
 */

import {
  type EnvelopeOptions,
  encodeConfigPayload,
  encodeStatement,
  identityPem,
  statedValue,
  type UpdateEnvelope,
} from '../config/approval.ts';
import { type ChannelConfig, type ConfigVerdict, readConfig, rejection } from '../config/config.ts';
import { encodeConfig } from '../config/encode-config.ts';
import { checkRestartInterval } from '../config/transition.ts';
import type { Crypto } from '../crypto-interface.ts';
import { encodeEnvelope, serializedIdentity } from '../envelope.ts';
import { nonceBytes } from '../epoch-nonce.ts';
import { empty, equalBytes } from '../protobuf.ts';
import { canonicalPem } from '../public-key.ts';
import { isCardOf, memberWith } from './agreed-part.ts';
import { type Approval, hasQuorum, tallyApprovals } from './approvals.ts';
import { cardsOf } from './channel-terms.ts';
import { configAfter, findPart } from './next-config.ts';
import {
  type ChannelTerms,
  encodeExcerpt,
  ownChangeOf,
  parseExcerpt,
  parseShownTerms,
  partFor,
  passBase,
  type Terms,
} from './terms.ts';

/** An envelope cannot have an empty signature. */
const noSignature = Uint8Array.of(0);

type Options = Omit<EnvelopeOptions, 'channel'>;

/** Throws an Error if the terms do not apply to this config. Approvals that do not count are left out. */
export function memberUpdate(
  crypto: Crypto,
  config: ChannelConfig,
  terms: Terms,
  approvals: readonly Approval[],
  options: Options,
): Uint8Array {
  const next = configAfter(crypto, config, terms);
  if (next.kind === 'rejected') throw new Error(next.why);
  const { channel, settings } = config;
  const { valid } = tallyApprovals(crypto, config, terms, approvals);
  const excerpt = encodeExcerpt(crypto, terms, channel);
  return encodeMemberUpdate({ ...options, channel }, encodeConfig(next, settings), excerpt, valid);
}

export function encodeMemberUpdate(
  options: EnvelopeOptions,
  config: Uint8Array,
  excerpt: Uint8Array,
  approvals: readonly Approval[],
): Uint8Array {
  const approved = {
    statement: encodeStatement(options.channel, 'terms', excerpt),
    approvals: approvals.map(({ key, signature }) => ({
      identity: serializedIdentity('', key),
      signature,
    })),
  };
  return encodeEnvelope(
    encodeConfigPayload({ ...options, creator: empty }, config, approved),
    noSignature,
  );
}

/** Undefined if the update is of another kind. */
export const excerptIn = ({ approved, headers }: UpdateEnvelope): Uint8Array | undefined =>
  statedValue(approved.statement, headers.channel, 'terms');

export const approvalsIn = ({ approved }: UpdateEnvelope): Approval[] =>
  approved.approvals.map(({ identity, signature }) => ({
    key: canonicalPem(identityPem(identity)),
    signature,
  }));

/** No config is read and no card is verified until the approvals suffice. */
export function validateMemberUpdate(
  crypto: Crypto,
  current: ChannelConfig,
  update: UpdateEnvelope,
  blockTimeMs: number,
  termsTimesMs: Readonly<Record<ChannelTerms['kind'], number>>,
): ConfigVerdict {
  const { headers, payload, signature } = update;
  const excerpt = excerptIn(update) ?? empty;
  const approvals = approvalsIn(update);
  const terms = parseExcerpt(crypto, excerpt, (hash) =>
    hasQuorum(crypto, current, hash, approvals),
  );
  if (typeof terms === 'string')
    return rejection('config-invalid', `the proposal is not valid: ${terms}`);
  const termsTimeMs = termsTimesMs[partFor(terms, current.channel)?.kind ?? 'agreed'];
  const approved = checkApproved(crypto, current, terms, approvals, termsTimeMs);
  if (approved.kind === 'rejected') return approved;
  const next = configAfter(crypto, current, terms);
  if (next.kind === 'rejected') return next;
  const expected = encodeMemberUpdate(
    headers,
    encodeConfig(next, current.settings),
    excerpt,
    approved.valid,
  );
  if (
    headers.nonce.length > nonceBytes ||
    !equalBytes(expected, encodeEnvelope(payload, signature))
  )
    return rejection(
      'config-invalid',
      'the update differs from what the proposal and its approvals give',
    );
  const { part } = approved;
  const changed = part.kind === 'own' ? memberWith(current, part.card).orderer : undefined;
  const lastRestart = current.consenters.find(({ id }) => id === changed)?.lastRestart;
  return (
    checkRestartInterval(lastRestart, blockTimeMs) ?? {
      kind: 'update',
      config: readConfig(crypto, payload, blockTimeMs),
    }
  );
}

function checkApproved(
  crypto: Crypto,
  config: ChannelConfig,
  terms: Terms,
  approvals: readonly Approval[],
  timeMs: number,
) {
  const part = findPart(config, terms);
  if (part.kind === 'rejected') return part;
  if (timeMs > terms.expiresMs) return rejection('config-unauthorised', 'the proposal has expired');
  // One signature for each key bounds the work.
  const byKey = new Map(approvals.map((approval) => [canonicalPem(approval.key), approval]));
  const { lack, valid } = tallyApprovals(crypto, config, terms, [...byKey.values()]);
  return lack === undefined
    ? ({ kind: 'approved', part, valid } as const)
    : rejection('config-unauthorised', lack);
}

/**
 * True if an orderer with this key may copy the chain, because approved terms that still apply would list it, or
 * because it has a pass of a member.
 */
export function admitsOrderer(
  crypto: Crypto,
  config: ChannelConfig,
  termsBytes: Uint8Array,
  approvals: readonly Approval[],
  ordererKey: string,
  nowMs: number,
): boolean {
  const given = approvals.map((each) => ({ ...each, key: canonicalPem(each.key) }));
  const terms = parseShownTerms(crypto, termsBytes, config.channel, (hash) =>
    hasQuorum(crypto, config, hash, given),
  );
  if (terms === undefined) return false;
  const approved = checkApproved(crypto, config, redeemPass(config, terms), approvals, nowMs);
  const key = canonicalPem(ordererKey);
  return (
    approved.kind === 'approved' && cardsOf(approved.part).some((card) => card.ordererKey === key)
  );
}

/** A pass counts as an own change of this config. Other terms stay as they are. */
function redeemPass(config: ChannelConfig, terms: Terms): Terms {
  const [part] = terms.channels;
  if (part?.kind !== 'own' || !equalBytes(part.base, passBase)) return terms;
  const isMember = config.consortium?.members.some((member) => isCardOf(member, part.card));
  return isMember ? { ...terms, channels: [ownChangeOf(config, part.card)] } : terms;
}
