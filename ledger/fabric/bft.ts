/**
 * The rules for configs of BFT channels. Each consenter has a certificate, and peers accept a block
 * if a quorum of these certificates signed it, as the policy BlockValidation says.
 */
import type { Crypto } from '../crypto-interface.ts';
import { decodeUtf8, equalBytes } from '../protobuf.ts';
import type { Fields } from '../protobuf-messages.ts';
import { blockValidationPolicy, listedIdentities } from './block-validation.ts';
import { readCertificate } from './certificates.ts';
import type { FabricConfig } from './config.ts';
import { encodePolicy, type Policy } from './config-tree.ts';
import { readDuration } from './duration.ts';
import { ConfigError, inContext, parseMessage } from './message.ts';
import type { FabricConsenter } from './values.ts';

/** Makes the checks of Fabric's BFT orderers, and throws their errors. */
export function checkBftConfig({ channelGroup, consensus, consenters }: FabricConfig): void {
  const orderer = channelGroup.groups.get('Orderer');
  if (!orderer?.values.has('Orderers')) throw new ConfigError("no values in 'Orderer' group");
  if (orderer.policies.size === 0) throw new ConfigError("empty policies in 'Orderer' group");
  const actual = orderer.policies.get('BlockValidation')?.policy;
  if (actual === undefined) {
    const error = 'block validation policy is not found';
    throw new ConfigError(`${error} in the policies of 'Orderer' group`);
  }
  const expected = blockValidationPolicy(consenters);
  if (!equalBytes(encodePolicy(expected), encodePolicy(actual))) {
    const difference = `${formatPolicy(expected)} but it is ${formatPolicy(actual)} instead`;
    const error = `block validation policy should be a signature policy: ${difference}`;
    throw new ConfigError(`${error}; ${describeDifference(consenters, actual)}`);
  }
  const options = inContext('invalid options encoded in consensus metadata', () =>
    parseMessage('BftOptions', consensus.metadata),
  );
  if (options.leaderRotation === leaderRotationOn) {
    const error = 'leader rotation must be turned off for this version or be unspecified';
    throw new ConfigError(error);
  }
}

function describeDifference(consenters: readonly FabricConsenter[], actual: Policy): string {
  const listed = listedIdentities(actual);
  const rule = 'it must list the certificates of all consenters, in the order of Orderers';
  if (listed.length !== consenters.length) {
    return `${rule}: it lists ${listed.length}, and there are ${consenters.length} consenters`;
  }
  const index = consenters.findIndex(
    ({ mspId, identity }, at) => listed[at]?.mspId !== mspId || listed[at]?.identity !== identity,
  );
  if (index < 0) return 'it lists the right certificates, and must require a quorum of them';
  const { id, host, port } = consenters[index] as FabricConsenter;
  return `${rule}: entry ${index + 1} differs from consenter ${id} (${host}:${port})`;
}

/**
 * Throws if the config would stop Fabric's BFT orderers once it is in force; they do not check this
 * in advance. A fault that the current config already has is allowed.
 */
export function checkBftOperation(crypto: Crypto, current: FabricConfig, next: FabricConfig): void {
  const { consenters, msps } = next;
  if (consenters.length === 0) throw new ConfigError('Orderers lists no consenters');
  const ids = consenters.map(({ id }) => id);
  const nodes = `nodes: [${ids.join(' ')}]`;
  if (ids.includes(0)) {
    throw new ConfigError(`nodes contains node id 0 which is not permitted, ${nodes}`);
  }
  if (new Set(ids).size < ids.length) {
    throw new ConfigError(`nodes contains duplicate IDs, ${nodes}`);
  }
  const unchanged = new Set(current.consenters.map((consenter) => JSON.stringify(consenter)));
  for (const consenter of consenters) {
    if (!msps.msps.some(({ id }) => id === consenter.mspId)) {
      const error = `no MSP found for MSP with ID of ${consenter.mspId}`;
      throw new ConfigError(`${error}, which consenter ${consenter.id} has`);
    }
    if (unchanged.has(JSON.stringify(consenter))) continue;
    for (const [name, pem] of [
      ['identity', consenter.identity],
      ['client TLS certificate', consenter.clientTlsCertificate],
      ['server TLS certificate', consenter.serverTlsCertificate],
    ] as const) {
      inContext(`invalid ${name} of consenter ${consenter.id}`, () => readCertificate(crypto, pem));
    }
  }
  const error = optionsError(next);
  if (error !== undefined && optionsError(current) === undefined) throw new ConfigError(error);
}

/** The limits of batches are those of the channel, not of the options. */
function optionsError({ consensus, batchSize }: FabricConfig): string | undefined {
  try {
    checkBftOptions({
      ...parseMessage('BftOptions', consensus.metadata),
      requestBatchMaxCount: batchSize.maxMessageCount,
      requestBatchMaxBytes: batchSize.absoluteMaxBytes,
    });
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** The options whose values must be above 0. */
const counts = [
  'requestBatchMaxCount',
  'requestBatchMaxBytes',
  'incomingMessageBufferSize',
  'requestPoolSize',
  'leaderHeartbeatCount',
] as const;
const durations = [
  'requestBatchMaxInterval',
  'requestForwardTimeout',
  'requestComplainTimeout',
  'requestAutoRemoveTimeout',
  'viewChangeResendInterval',
  'viewChangeTimeout',
  'leaderHeartbeatTimeout',
  'collectTimeout',
] as const;

/** The value of `leaderRotation` that turns it on. */
const leaderRotationOn = 2;

/** The name of an option in Fabric's errors. */
const title = (name: string): string => `${name.charAt(0).toUpperCase()}${name.slice(1)}`;

/**
 * Throws in Fabric's words if a Fabric orderer would not start with these options (smartbft.Options). This orderer has
 * settings of its own, but Fabric's orderers must be able to continue the channel.
 */
export function checkBftOptions(options: Fields<'BftOptions'>): void {
  const parsed = Object.fromEntries(
    durations.map((name) => [
      name,
      inContext(`bad config metadata option ${title(name)}`, () => readDuration(options[name])),
    ]),
  ) as Record<(typeof durations)[number], bigint>;
  inContext('config validation failed', () => {
    const values = { ...options, ...parsed };
    for (const name of [...counts, ...durations]) {
      if (values[name] <= 0) throw new ConfigError(`${title(name)} should be greater than zero`);
    }
    for (const [smaller, larger] of [
      ['requestBatchMaxCount', 'requestBatchMaxBytes'],
      ['requestForwardTimeout', 'requestComplainTimeout'],
      ['requestComplainTimeout', 'requestAutoRemoveTimeout'],
      ['viewChangeResendInterval', 'viewChangeTimeout'],
    ] as const) {
      if (values[smaller] > values[larger]) {
        throw new ConfigError(`${title(smaller)} is bigger than ${title(larger)}`);
      }
    }
  });
}

/** Prints a policy as Go prints a common.Policy, for errors that clients compare or parse. */
export function formatPolicy({ type, value }: Policy): string {
  const fields = [
    type === 0 ? [] : `type:${type}`,
    value.length === 0 ? [] : `value:"${escapeBytes(value)}"`,
  ];
  return fields.flat().join(' ');
}

const escapes = new Map([
  ['"', '\\"'],
  ['\\', '\\\\'],
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
]);

/** Valid UTF-8 stays readable; control characters and other bytes are escaped. */
function escapeBytes(bytes: Uint8Array): string {
  const parts: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const [text, length] = decodeCharacter(bytes, at);
    const code = text?.codePointAt(0) ?? (bytes[at] as number);
    const hex = code.toString(16);
    if (text === undefined || code < 0x20 || code === 0x7f) {
      parts.push(escapes.get(text ?? '') ?? `\\x${hex.padStart(2, '0')}`);
    } else if (code >= 0x80 && code <= 0x9f) parts.push(`\\u${hex.padStart(4, '0')}`);
    else parts.push(escapes.get(text) ?? text);
    at += length;
  }
  return parts.join('');
}

/** The character at `at` and its length in bytes; undefined if the byte there begins none. */
function decodeCharacter(bytes: Uint8Array, at: number): [string | undefined, number] {
  const first = bytes[at] as number;
  if (first < 0x80) return [String.fromCharCode(first), 1];
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  const text = decodeUtf8(bytes.subarray(at, at + length));
  return [text, text === undefined ? 1 : length];
}
