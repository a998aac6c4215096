/**
 * Submits a config update: authorises it, computes the next config, and has the channel order an
 * envelope with that config which this orderer signs.
 */
import { randomBytes } from 'node:crypto';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { carryCounters } from '../../ledger/fabric/counters-in-force.ts';
import { proposeUpdate, wrapConfig } from '../../ledger/fabric/update.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { findWrappedHazard } from '../../ledger/updates/proposed-update.ts';
import type { Log } from '../../orderer/observability/log.ts';
import { cannotSign, withSignatures } from '../../orderer/signing/orderer-signer.ts';
import type { OrdererIdentity } from '../settings/local-msp.ts';
import { type Channel, isLeaderless, isRaft, type OrderResult } from './channel.ts';
import { applyFilters, type FilterOptions, type SubmissionResult } from './envelope-filters.ts';
import { canonicalBytes, type Envelope, readEnvelope } from './envelope-headers.ts';
import { accepted, noLeader, toSubmissionResult } from './order-result.ts';
import { findIdentityMismatch, findQuorumLoss, type IsListening } from './quorum-loss.ts';

const nonceBytes = 24;
const prefix = 'config update for existing channel did not pass';

/** How often an update is applied again because another config came first. */
const retriesMax = 10;
/** Time to wait for the next config: while the client waits, and after its answer. */
const configTimeoutMs = { unanswered: 2_000, answered: 60_000 };
/** Accepted updates of a channel that are watched at a time. */
const watchedMax = 16;
const watchedCounts = new WeakMap<Channel, number>();

type UpdateOptions = FilterOptions & {
  readonly log?: Log;
  /** By default, a connection to the address is tried. */
  readonly isListening?: IsListening;
};

/** One update on its way. */
type Update = UpdateOptions & {
  readonly channel: Channel;
  readonly envelope: Envelope;
  /** The envelope in its canonical form. */
  readonly bytes: Uint8Array;
  readonly identity: OrdererIdentity;
};

/** `bytes`: an envelope of type CONFIG_UPDATE for this channel. The result has Fabric's texts. */
export async function submitConfigUpdate(
  channel: Channel,
  bytes: Uint8Array,
  identity: OrdererIdentity,
  options: UpdateOptions,
): Promise<SubmissionResult> {
  const envelope = readEnvelope(bytes);
  if (envelope === undefined) return { status: 400, info: 'the envelope is malformed' };
  // A copy: the update is needed after the answer.
  const own = Uint8Array.from(canonicalBytes(envelope, bytes));
  const update = {
    ...options,
    channel,
    identity,
    bytes: own,
    envelope: readEnvelope(own) ?? envelope,
  };
  for (let retries = 0; ; retries++) {
    const { sequence } = channel.config;
    const result = await orderUpdate(update);
    if (result.status === 200) void watchUpdate(update, sequence);
    // Fabric's Raft orderers apply an update within milliseconds, and scripts rely on that. Its BFT
    // orderers take longer: there, clients send an update to one orderer after the other.
    if (result.status === 200 && isRaft(channel))
      await waitForConfig(channel, sequence, configTimeoutMs.unanswered);
    const isRepeated =
      result.isOutdated &&
      retries < retriesMax &&
      (await waitForConfig(channel, sequence, configTimeoutMs.unanswered));
    if (!isRepeated) return { status: result.status, info: result.info };
    if (isInForce(update)) return accepted;
  }
}

/**
 * An accepted update is lost if another one comes first, because its config was computed from the
 * previous one. As in Fabric, it is then applied to the new config, and dropped if it no longer fits.
 */
async function watchUpdate(update: Update, acceptedSequence: number): Promise<void> {
  const { channel, log } = update;
  const watched = watchedCounts.get(channel) ?? 0;
  if (watched >= watchedMax) return;
  watchedCounts.set(channel, watched + 1);
  const why = await reapplyUpdate(update, acceptedSequence).catch((error: Error) => error.message);
  watchedCounts.set(channel, (watchedCounts.get(channel) ?? 1) - 1);
  const message = 'config update dropped after another one';
  if (why !== undefined) log?.({ level: 'warn', message, channel: channel.name, why });
}

/** Applies the update to each new config until it is in force. Returns why it was dropped. */
async function reapplyUpdate(
  update: Update,
  acceptedSequence: number,
): Promise<string | undefined> {
  const { channel } = update;
  for (let retries = 0, sequence = acceptedSequence; ; retries++) {
    const isChanged = await waitForConfig(channel, sequence, configTimeoutMs.answered);
    if (!isChanged || isInForce(update)) return undefined;
    if (retries === retriesMax) return `${retriesMax} retries were outdated by other updates`;
    sequence = channel.config.sequence;
    const { status, info, isOutdated } = await orderUpdate(update);
    if (status !== 200 && !isOutdated) return info;
  }
}

/** True if this update made the config in force, perhaps through another orderer. */
function isInForce({ channel: { lastUpdate }, bytes }: Update): boolean {
  return lastUpdate !== undefined && equalBytes(lastUpdate, bytes);
}

/** Resolves to true when a config after this one is in force, to false after the timeout. */
function waitForConfig(channel: Channel, sequence: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer);
      unsubscribe();
      resolve(channel.config.sequence > sequence);
    };
    const check = (): void => {
      if (channel.config.sequence > sequence) finish();
    };
    const timer = setTimeout(finish, timeoutMs).unref();
    const unsubscribe = channel.onHeight(check);
    check();
  });
}

/** `isOutdated`: another config has followed the one to which the update was applied. */
type Attempt = SubmissionResult & { readonly isOutdated?: boolean };

async function orderUpdate(options: Update): Promise<Attempt> {
  const { channel, envelope, bytes: lastUpdate, identity } = options;
  const { config } = channel;
  const initial = applyFilters(config, envelope, options);
  if (initial !== undefined)
    return { ...initial, info: `${prefix} initial checks: ${initial.info}` };
  const proposal = proposeUpdate(crypto, config, lastUpdate);
  if (proposal.kind === 'rejected') return { status: proposal.status, info: proposal.why };
  if (isLeaderless(channel)) return noLeader;
  const content = {
    channel: channel.name,
    config: proposal.config,
    lastUpdate,
    counters: carryCounters(config, channel.counters, proposal.next),
    timestampMs: options.nowMs,
    nonce: randomBytes(nonceBytes),
    creator: serializedIdentity(identity.mspId, identity.certificate),
  };
  // A renewal changes the members of the identity.
  const { signer } = identity;
  const configEnvelope = await withSignatures(
    (toSigner) => wrapConfig({ ...content, signer: toSigner(signer) }),
    'request',
  );
  if (configEnvelope === undefined) return { status: 503, info: cannotSign };
  const wrapped = readEnvelope(configEnvelope);
  const final = wrapped && applyFilters(channel.config, wrapped, options);
  if (final !== undefined) return { ...final, info: `${prefix} final checks: ${final.info}` };
  const hazard =
    findWrappedHazard(crypto, config.bytes, configEnvelope) ??
    findIdentityMismatch(channel, proposal.next, identity) ??
    (await findQuorumLoss(channel, proposal.next, options.isListening));
  const context = `error applying config update to existing channel '${channel.name}'`;
  if (hazard !== undefined) return { status: 400, info: `${context}: ${hazard}` };
  return resultOfConfig(await channel.order(configEnvelope, true));
}

/** The config was valid, so a failure now is temporary, such as another update that came first. */
function resultOfConfig(result: OrderResult): Attempt {
  if (result.kind === 'accepted') return accepted;
  if (result.kind === 'unauthorised')
    return { status: 503, info: 'the config of the channel changed meanwhile' };
  const { info } = toSubmissionResult(result);
  return { status: 503, info, isOutdated: result.kind === 'outdated' };
}
