/**
 * Validates and creates config updates. Administrators may change anything, if the channel can
 * still work afterwards; a consenter may request its own restart; `../consortium/` has the rules for
 * updates that carry terms. All orderers reach the same result.
 *
 * A config update is an envelope with the whole next config, and gets a block of its own.
 *
 *     envelope     type CONFIG, signed by its creator; data:         common.ConfigEnvelope
 *        0a len config                                               common.Config
 *        12 len last update                                          an unsigned envelope of type CONFIG_UPDATE; data:
 *           0a len statement
 *           12 len { 0a len { 0a len identity } 12 len signature }   once for each approval
 *
 *     statement    0a len channel 2a len { 0a len purpose 12 20 digest }
 *
 * Each approver signs `{ 0a len identity } ‖ statement`. The digest is the SHA-256 of the header hash of the config
 * block in force, followed by the config. So an approval is valid only after one block of one chain. There are three
 * purposes:
 *
 * - `config` needs more than half of the administrators. The new config must have administrators and valid settings.
 *   A quorum of its consenters must be consenters already, with the same keys and, within `hybrid`, the same
 *   counters.
 * - `restart` is signed by a consenter that may have lost its votes. It changes only a nonce in that consenter's
 *   entry, which in `hybrid` is also the new instance of its counter. Each consenter can restart once in 10 s.
 * - `terms` carries an excerpt of the terms of a consortium in place of the digest. Its approvers sign only their
 *   hash.
 */

import { parseBlock } from '../block.ts';
import { administratorsError, approvingAdministrators } from '../config/administrators.ts';
import {
  type Approver,
  approve,
  type EnvelopeOptions,
  encodeStatement,
  encodeUpdate,
  hasApproved,
  identityPem,
  type Purpose,
  parseUpdate,
  type UpdateEnvelope,
} from '../config/approval.ts';
import { droppedChoiceError } from '../config/choice-fields.ts';
import {
  type ChannelConfig,
  type ConfigRejection,
  type ConfigVerdict,
  channelConfig,
  checkSequence,
  consensusMetadataOf,
  type NextConfig,
  readNextConfig,
  rejection,
  timeOfBlock,
} from '../config/config.ts';
import { type ConfigContent, encodeConfig } from '../config/encode-config.ts';
import type { Consenter, ConsenterEntry } from '../config/membership.ts';
import type { ChannelSettings } from '../config/settings.ts';
import { checkRestartInterval, checkTransition, restartNonceBytes } from '../config/transition.ts';
import { excerptIn, validateMemberUpdate } from '../consortium/member-update.ts';
import type { Crypto } from '../crypto-interface.ts';
import { serializedIdentity } from '../envelope.ts';
import { nonceBytes } from '../epoch-nonce.ts';
import {
  fabricRestartRequest,
  type RestartOptions,
  validateFabricUpdate,
} from '../fabric/updates/ordered-update.ts';
import { empty, equalBytes } from '../protobuf.ts';

/**
 * Validates a config envelope against the config in force, which `configBlock` contains.
 * `blockTimeMs` is the agreed time of the block that would contain the envelope. Terms must not have
 * expired at `termsTimeMs`, which is only given before the envelope is ordered.
 */
export function validateUpdate(
  crypto: Crypto,
  configBlock: Uint8Array,
  envelope: Uint8Array,
  blockTimeMs: number,
  termsTimeMs?: number,
): ConfigVerdict {
  const currentConfig = configOf(crypto, configBlock);
  if (currentConfig.kind === 'fabric') {
    const currentTimeMs = timeOfBlock(parseBlock(configBlock)!);
    return validateFabricUpdate(crypto, currentConfig, currentTimeMs, envelope, blockTimeMs);
  }
  const update = parseUpdate(envelope);
  if (update?.headers.channel !== currentConfig.channel) {
    return rejection('config-invalid', `not a config update of channel ${currentConfig.channel}`);
  }
  const outdated = checkSequence(currentConfig, update.config);
  if (outdated !== undefined) return outdated;
  if (excerptIn(update) !== undefined) {
    // Voters check the expiry by the time of the epoch. An own change that failed only afterwards would pause the
    // order without counting for the limit of its member, who can sign any number of them.
    const own = termsTimeMs ?? timeOfBlock(parseBlock(configBlock)!);
    const termsTimesMs = { own, agreed: termsTimeMs ?? blockTimeMs };
    return validateMemberUpdate(crypto, currentConfig, update, blockTimeMs, termsTimesMs);
  }
  const { statement } = update.approved;
  const isStatementFor = (purpose: Purpose) =>
    equalBytes(statement, statementFor(purpose, crypto, currentConfig, update.config));
  const isRestart = isStatementFor('restart');
  // Check the approvals first: reading a config with thousands of keys takes a second.
  const approvalError = isRestart
    ? checkRestartApproval(crypto, currentConfig, update)
    : isStatementFor('config')
      ? checkApprovals(crypto, currentConfig, update)
      : rejection('config-unauthorised', 'the approvals are for another config or another chain');
  if (approvalError !== undefined) return approvalError;
  const config = readNextConfig(crypto, update.payload, blockTimeMs);
  if (config.kind === 'rejected') return config;
  const contentError = isRestart
    ? checkRestart(currentConfig, config, update, blockTimeMs)
    : checkConfig(currentConfig, config, update);
  if (contentError !== undefined) return contentError;
  const key = crypto.publicKey(identityPem(update.headers.creator));
  return key?.verify(update.payload, update.signature)
    ? { kind: 'update', config }
    : rejection('config-unauthorised', 'the signature of the envelope is invalid');
}

/**
 * The config in force at each orderer. Reading one with Fabric's organisations takes milliseconds, and
 * every envelope of a config is validated several times.
 */
const configs = new WeakMap<Uint8Array, ChannelConfig>();

/** As `channelConfig`, once for each array. Its bytes must not change. */
export function configOf(crypto: Crypto, configBlock: Uint8Array): ChannelConfig {
  const config = configs.get(configBlock) ?? channelConfig(crypto, configBlock);
  configs.set(configBlock, config);
  return config;
}

/** The statement to approve: config `next`, as the successor of `current`. */
function statementFor(
  purpose: Purpose,
  { sha256 }: Crypto,
  current: ChannelConfig,
  next: Uint8Array,
): Uint8Array {
  return encodeStatement(current.channel, purpose, sha256(current.hash, next));
}

function checkApprovals(
  crypto: Crypto,
  config: ChannelConfig,
  { approved }: UpdateEnvelope,
): ConfigRejection | undefined {
  if (config.consortium !== undefined)
    return rejection(
      'config-unauthorised',
      'a consortium changes only by a proposal of its members',
    );
  const count = approvingAdministrators(crypto, config, approved).length;
  const total = config.administrators.length;
  return count > total / 2
    ? undefined
    : rejection(
        'config-unauthorised',
        `${count} of ${total} administrators approved, more than half are required`,
      );
}

/**
 * Returns an error unless the channel can work under this config, and can be reconfigured again.
 */
function checkConfig(
  currentConfig: ChannelConfig,
  config: NextConfig,
  update: UpdateEnvelope,
): ConfigRejection | undefined {
  const { consenters, consortium, settings } = config;
  if (consortium !== undefined)
    return rejection(
      'config-unauthorised',
      'only a proposal that all members approve makes a consortium',
    );
  const previous = currentConfig.settings;
  const dropped = droppedChoiceError(consensusMetadataOf(update.config), previous);
  if (dropped !== undefined) return rejection('config-invalid', dropped);
  const canonical = { ...config, consenters: withPreviousRestarts(currentConfig, consenters) };
  if (!equalBytes(encodeConfig(canonical, previous), update.config)) {
    return rejection('config-invalid', 'the config is not canonically encoded');
  }
  const keysError = administratorsError(config);
  if (keysError !== undefined) return rejection('config-invalid', keysError);
  if (update.payload.length > settings.envelopeBytesMax / 2) {
    return rejection('config-invalid', 'envelopeBytesMax is too small for the next config update');
  }
  return checkTransition(currentConfig, config);
}

const requestingConsenter = ({ consenters }: ChannelConfig, { headers }: UpdateEnvelope) =>
  consenters.find((consenter) => equalBytes(consenterIdentity(consenter), headers.creator));

/** Returns an error unless a consenter signed this restart. */
function checkRestartApproval(
  crypto: Crypto,
  currentConfig: ChannelConfig,
  update: UpdateEnvelope,
): ConfigRejection | undefined {
  return requestingConsenter(currentConfig, update) !== undefined &&
    hasApproved(crypto, update.approved, update.headers.creator)
    ? undefined
    : rejection(
        'config-unauthorised',
        'a request for a new epoch must be signed by the consenter that makes it',
      );
}

/**
 * Returns an error unless the config differs only by the restart of the consenter that signed it.
 */
function checkRestart(
  currentConfig: ChannelConfig,
  config: NextConfig,
  update: UpdateEnvelope,
  blockTimeMs: number,
): ConfigRejection | undefined {
  const { id, lastRestart } = requestingConsenter(currentConfig, update) as Consenter;
  const nonce =
    config.consenters.find((consenter) => consenter.id === id)?.lastRestart?.nonce ?? empty;
  const isOwn = equalBytes(encodeConfig(withRestart(currentConfig, id, nonce)), update.config);
  if (!isOwn || nonce.length !== restartNonceBytes) {
    return rejection(
      'config-invalid',
      `a request for a new epoch may only give its consenter a new nonce of ${restartNonceBytes} bytes`,
    );
  }
  // Every anchor and proposal has all config blocks, so padded ones would soon make those too large.
  const isPadded = update.approved.approvals.length > 1 || update.headers.nonce.length > nonceBytes;
  if (isPadded && currentConfig.settings.hardened)
    return rejection(
      'config-invalid',
      `a request for a new epoch must have one approval, and a nonce of at most ${nonceBytes} bytes`,
    );
  return checkRestartInterval(lastRestart, blockTimeMs);
}

function consenterIdentity({ mspId, identity }: ConsenterEntry): Uint8Array {
  return serializedIdentity(mspId, identity);
}

/** Copies the recorded restarts from the current config: an administrator cannot change them. */
function withPreviousRestarts(
  currentConfig: ChannelConfig,
  consenters: readonly ConsenterEntry[],
): ConsenterEntry[] {
  return consenters.map((consenter) => ({
    ...consenter,
    lastRestart: currentConfig.consenters.find(({ id }) => id === consenter.id)?.lastRestart,
  }));
}

/**
 * The next config if one consenter restarts. The time is 0, which stands for the time of the block
 * that will contain it. The nonce is also the new instance of its counter, if it has one.
 */
function withRestart(currentConfig: ChannelConfig, id: number, nonce: Uint8Array): ConfigContent {
  const consenters = currentConfig.consenters.map((consenter) => {
    if (consenter.id !== id) return consenter;
    const counter = consenter.counter && { key: consenter.counter.key, instance: nonce };
    return { ...consenter, lastRestart: { nonce, timeMs: 0 }, counter };
  });
  return { ...currentConfig, sequence: currentConfig.sequence + 1, consenters };
}

export type ConfigChange = Partial<
  Pick<ConfigContent, 'consenters' | 'writers' | 'administrators' | 'spares'>
> & { readonly settings?: Partial<ChannelSettings> };

type RequestOptions = Omit<EnvelopeOptions, 'channel'>;

/**
 * Creates the envelope with which administrators change the config in `configBlock`. The first
 * approver also signs the envelope.
 */
export function configUpdate(
  crypto: Crypto,
  configBlock: Uint8Array,
  change: ConfigChange,
  approvers: readonly [Approver, ...Approver[]],
  options: RequestOptions,
): Uint8Array {
  const currentConfig = channelConfig(crypto, configBlock);
  const content = {
    ...currentConfig,
    ...change,
    sequence: currentConfig.sequence + 1,
    consenters: withPreviousRestarts(currentConfig, change.consenters ?? currentConfig.consenters),
    settings: { ...currentConfig.settings, ...change.settings },
  };
  const next = encodeConfig(content, currentConfig.settings);
  const statement = statementFor('config', crypto, currentConfig, next);
  const headers = { ...options, channel: currentConfig.channel };
  return encodeUpdate(headers, next, approve(statement, approvers), approvers[0]);
}

/**
 * Creates the envelope with which a consenter that may have lost its votes requests a restart.
 * `nonce` must be new for each restart. In the fault model `hybrid` it is the new instance of its counter.
 */
export function restartRequest(
  crypto: Crypto,
  configBlock: Uint8Array,
  restart: RestartOptions,
  options: RequestOptions,
): Uint8Array {
  const { id, nonce, signer } = restart;
  const currentConfig = configOf(crypto, configBlock);
  const consenter = currentConfig.consenters.find((member) => member.id === id);
  if (consenter === undefined) throw new Error(`${id} is not a consenter of this channel`);
  if (currentConfig.kind === 'fabric')
    return fabricRestartRequest(crypto, currentConfig, consenter, restart, options);
  const next = encodeConfig(withRestart(currentConfig, id, nonce));
  const approver = { identity: consenterIdentity(consenter), signer };
  const statement = statementFor('restart', crypto, currentConfig, next);
  const headers = { ...options, channel: currentConfig.channel };
  return encodeUpdate(headers, next, approve(statement, [approver]), approver);
}
