/**
 * What members add to the file of a restart. With a *statement*, a survivor says that it has run the procedure, that its
 * orderer has stopped at this end of the chain, and which losses it has accepted. It is signed with the orderer's key.
 * The other parts are the members' signatures for the restart block. Whatever does not verify is ignored.
 */

import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { encodeBlock, headerDer, parseBlock } from '../../ledger/block.ts';
import {
  certificateMetadata,
  parseCertificate,
  signedBytes,
  signerHeader,
} from '../../ledger/certificate.ts';
import { restartSignerSet } from '../../ledger/config/operator-restart.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { epochNonce } from '../../ledger/epoch-nonce.ts';
import { concat, empty, toUtf8 } from '../../ledger/protobuf.ts';
import { encodeMessage, type Fields, readCanonical } from '../../ledger/protobuf-messages.ts';
import { configsUpTo, followConfigs, type VerifiedConfig } from '../../ledger/verify/anchor.ts';
import { auditHeader } from '../../ledger/verify/audit.ts';
import type { ChainEnd } from '../../orderer/restart/operator/survey-types.ts';
import { enumerate } from '../terminal/output.ts';
import { type Chain, refusal } from './chains.ts';
import {
  draftBlock,
  laterConfigsMax,
  type RestartTerms,
  requireConfirmed,
  requireCurrent,
} from './restart-terms.ts';

/** A restart block without signatures, and the config before it. `losses`: by each survivor that has stated it. */
export type StatedBlock = {
  readonly config: VerifiedConfig;
  readonly block: Uint8Array;
  readonly losses: Map<number, string>;
};

type Part = Fields<'RestartPart'>;

/** A member adds two parts to a channel, and merged copies may have earlier ones. */
const partsPerMemberMax = 6;

const decodePart = (bytes: Uint8Array) => attempt(() => readCanonical('RestartPart', bytes));

function partsOf({ proposal }: RestartTerms, { channel, faultModel }: VerifiedConfig): Part[] {
  const all = proposal.parts.flatMap((bytes) => decodePart(bytes) ?? []);
  const parts = all.filter((part) => part.channel === channel);
  if (parts.length <= partsPerMemberMax * faultModel.n) return parts;
  throw refusal(`it has too many signatures for ${channel}. Go on with an earlier copy`);
}

/** Replaces the earlier parts of this kind and member. */
function withPart(terms: RestartTerms, part: Part): RestartTerms {
  const placeOf = (each?: Part) => [each?.channel, each?.orderer, !each?.statement.length].join();
  const others = terms.proposal.parts.filter((each) => placeOf(decodePart(each)) !== placeOf(part));
  const parts = [...others, encodeMessage('RestartPart', part)];
  return { ...terms, proposal: { ...terms.proposal, parts } };
}

const statedBytes = ({ hash }: RestartTerms, channel: string, statement: Uint8Array) =>
  concat([toUtf8(`verbatim/restart-statement/1 ${toHex(hash)} ${channel} `), statement]);

export function withStatement(
  terms: RestartTerms,
  { config, newestBlock }: Pick<ChainEnd, 'config' | 'newestBlock'>,
  { id, signer }: { readonly id: number; readonly signer: Signer },
  losses: string,
): RestartTerms {
  const { channel } = config;
  const { shown } = terms.stopped.find((each) => each.shown.channel === channel)!;
  const configs = configsUpTo(config).flatMap(({ block, bytes }) =>
    block > shown.block ? [bytes] : [],
  );
  // The file is public, so it gets no transactions.
  const newestHeader = encodeBlock({ ...parseBlock(newestBlock)!, data: [] });
  const statement = encodeMessage('RestartStatement', { configs, newestHeader, losses });
  const signature = signer.sign(statedBytes(terms, channel, statement));
  return withPart(terms, { channel, orderer: id, statement, signature });
}

function extend({ crypto }: RestartTerms, config: VerifiedConfig, later: readonly Uint8Array[]) {
  const blocks = [...configsUpTo(config).map(({ bytes }) => bytes), ...later];
  const extended = followConfigs(crypto, config, blocks);
  if (typeof extended === 'string') throw refusal(extended);
  return extended;
}

/** Throws if it is malformed. */
function readStatement(terms: RestartTerms, chain: Chain, part: Part) {
  const { channel, orderer, statement, signature } = part;
  const read = readCanonical('RestartStatement', statement, { configs: laterConfigsMax });
  const config = extend(terms, chain.shown, read.configs);
  requireCurrent(terms, chain, config);
  const key = config.consenters.find(({ id }) => id === orderer)?.key;
  if (!key?.verify(statedBytes(terms, channel, statement), signature)) return undefined;
  const newest = parseBlock(read.newestHeader)!;
  const isConfig = newest.header.number === config.block;
  if (!isConfig && typeof auditHeader(terms.crypto, config, newest) === 'string') return undefined;
  const newestBlock = isConfig ? config.bytes : read.newestHeader;
  return { config, block: draftBlock(terms, { config, newestBlock }), losses: read.losses };
}

/** The restart blocks for which the file has statements, the latest first. */
export function findStatedBlocks(terms: RestartTerms, chain: Chain): StatedBlock[] {
  const found = new Map<string, StatedBlock>();
  for (const part of partsOf(terms, chain.shown).filter(({ statement }) => statement.length > 0)) {
    const read = attempt(() => readStatement(terms, chain, part));
    if (read === undefined) continue;
    const name = read.config.history + toHex(terms.crypto.sha256(read.block));
    if (!found.has(name)) found.set(name, { ...read, losses: new Map() });
    found.get(name)!.losses.set(part.orderer, read.losses);
  }
  const numberOf = ({ block }: StatedBlock) => parseBlock(block)!.header.number;
  return [...found.values()].sort((a, b) => numberOf(b) - numberOf(a));
}

/** What the member of this orderer signs. */
export function signingOf({ config, block }: StatedBlock, id: number) {
  const { header, metadata } = parseBlock(block)!;
  const identifierHeader = signerHeader({ id }, epochNonce(config.hash));
  const { value } = parseCertificate(metadata)!;
  return { identifierHeader, bytes: signedBytes(value, identifierHeader, headerDer(header)) };
}

export const withSignature = (terms: RestartTerms, part: Omit<Part, 'statement'>): RestartTerms =>
  withPart(terms, { ...part, statement: empty });

function findSignatures(terms: RestartTerms, stated: StatedBlock) {
  const parts = partsOf(terms, stated.config);
  return restartSignerSet(terms.crypto, stated.config).members.flatMap(({ id, name, key }) => {
    const { identifierHeader, bytes } = signingOf(stated, id);
    const part = parts.find((each) => each.orderer === id && key.verify(bytes, each.signature));
    return part ? { name, consenter: id, identifierHeader, signature: part.signature } : [];
  });
}

/** The config that the restart block of this channel makes. Throws a Failure unless a quorum has signed that. */
export function completeBlock(terms: RestartTerms, chain: Chain): VerifiedConfig {
  requireConfirmed(terms);
  const [best] = findStatedBlocks(terms, chain)
    .map((stated) => ({ ...stated, signatures: findSignatures(terms, stated) }))
    .sort((a, b) => b.signatures.length - a.signatures.length);
  const { channel, faultModel } = best?.config ?? chain.shown;
  if (best === undefined || best.signatures.length < faultModel.quorum) {
    const names = enumerate(best?.signatures.map(({ name }) => name) ?? []) || 'nobody';
    throw new Failure(
      'rejected',
      `The chain restart of ${channel} is signed by ${names}, and needs ${faultModel.quorum} members.`,
    );
  }
  const block = parseBlock(best.block)!;
  const { value, lastConfig } = parseCertificate(block.metadata)!;
  const metadata = certificateMetadata(
    value,
    best.signatures.slice(0, faultModel.quorum),
    lastConfig,
  );
  return extend(terms, best.config, [encodeBlock({ ...block, metadata })]);
}
