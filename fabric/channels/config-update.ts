/**
 * Submits a config update: authorises it, computes the next config, and has the channel order an
 * envelope with that config which this orderer signs.
 */
import { randomBytes } from 'node:crypto';
import type { FabricConfig } from '../../ledger/channel/fabric/config.ts';
import { proposeUpdate, wrapConfig } from '../../ledger/channel/fabric/update.ts';
import type { Consenter } from '../../ledger/channel/fabric/values.ts';
import type { Crypto } from '../../ledger/crypto/crypto.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import {
  type Channel,
  isLeaderless,
  isRaft,
  type LocalIdentity,
  type OrderResult,
} from './channel.ts';
import {
  checkEnvelope,
  checkWriter,
  type FilterOptions,
  type SubmissionResult,
} from './envelope-filters.ts';
import {
  canonicalBytes,
  type Envelope,
  malformedSignatureHeader,
  readEnvelope,
  readHeaders,
} from './envelope-headers.ts';

const nonceBytes = 24;
const prefix = 'config update for existing channel did not pass';

/** `update`: an envelope of type CONFIG_UPDATE for this channel. The result has Fabric's texts. */
export async function submitConfigUpdate(
  channel: Channel,
  update: Uint8Array,
  identity: LocalIdentity,
  options: FilterOptions & { readonly crypto: Crypto },
): Promise<SubmissionResult> {
  const { config } = channel;
  const envelope = readEnvelope(update);
  if (envelope === undefined) return { status: 400, info: 'the envelope is malformed' };
  const initial = applyFilters(channel, envelope, options);
  if (initial !== undefined)
    return { ...initial, info: `${prefix} initial checks: ${initial.info}` };
  const lastUpdate = canonicalBytes(envelope, update);
  const proposal = proposeUpdate(options.crypto, config, lastUpdate);
  if (proposal.kind === 'rejected') return { status: proposal.status, info: proposal.why };
  if (isLeaderless(channel)) return noLeader;
  const quorumLoss = isRaft(channel) ? findQuorumLoss(channel, proposal.next) : undefined;
  if (quorumLoss !== undefined) return { status: 400, info: quorumLoss };
  const configEnvelope = wrapConfig({
    channel: channel.name,
    config: proposal.config,
    lastUpdate,
    timestampMs: options.nowMs,
    nonce: randomBytes(nonceBytes),
    creator: serializedIdentity(identity.mspId, identity.certificate),
    signer: identity.signer,
  });
  const wrapped = readEnvelope(configEnvelope);
  const final = wrapped && applyFilters(channel, wrapped, options);
  if (final !== undefined) return { ...final, info: `${prefix} final checks: ${final.info}` };
  return resultOfConfig(await channel.order(configEnvelope));
}

function applyFilters(
  { config }: Channel,
  envelope: Envelope,
  options: FilterOptions,
): SubmissionResult | undefined {
  const headers = readHeaders(envelope.payload);
  if (typeof headers === 'string') return { status: 400, info: headers };
  const { creator } = headers;
  if (creator === undefined) return { status: 400, info: malformedSignatureHeader };
  return (
    checkEnvelope(config, envelope, creator, options) ?? checkWriter(config, envelope, creator)
  );
}

/**
 * Fabric's Raft orderers refuse a change of the consenters after which no majority of them runs.
 * Only the orderer that receives the update checks that: each one has other connections.
 */
function findQuorumLoss(
  { name, config, consenters }: Channel,
  next: FabricConfig,
): string | undefined {
  const isIn = (other: FabricConfig) => (consenter: Consenter) =>
    other.consenters.some((each) => each.clientTlsCertificate === consenter.clientTlsCertificate);
  const hasAdded = !next.consenters.every(isIn(config));
  // A channel of one or two consenters cannot grow without a pause.
  if (hasAdded ? next.consenters.length <= 2 : config.consenters.every(isIn(next)))
    return undefined;
  const active = config.consenters.filter((_, position) => consenters.active[position]);
  // Without a majority now, this orderer has just started, or nothing is ordered anyway.
  if (2 * active.length <= config.consenters.length) return undefined;
  if (2 * active.filter(isIn(next)).length > next.consenters.length) return undefined;
  return [
    `error applying config update to existing channel '${name}'`,
    'consensus metadata update for channel config update is invalid',
    `${active.length} out of ${config.consenters.length} nodes are alive, configuration will result in quorum loss`,
  ].join(': ');
}

/** The config was valid, so a failure now is temporary, such as another update that came first. */
function resultOfConfig(result: OrderResult): SubmissionResult {
  switch (result.kind) {
    case 'accepted':
      return { status: 200, info: '' };
    case 'pending':
      return { status: 503, info: requestExists };
    case 'ordered':
      return { status: 503, info: requestProcessed };
    case 'unauthorised':
      return { status: 503, info: 'the config of the channel changed meanwhile' };
    case 'invalid':
    case 'unavailable':
      return { status: 503, info: result.why };
    default:
      return result satisfies never;
  }
}

export const noLeader: SubmissionResult = { status: 503, info: 'no Raft leader' };

/** Fabric's Gateway takes the first of these for success, and compares it word for word. */
export const requestExists = 'failed to submit request: request already exists';
export const requestProcessed = 'failed to submit request: request already processed';
