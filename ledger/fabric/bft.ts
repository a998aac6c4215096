/**
 * The rules for configs of BFT channels. Each consenter has a certificate, and peers accept a block
 * if a quorum of these certificates signed it, as the policy BlockValidation says.
 */
import type { Crypto } from '../crypto-interface.ts';
import { equalBytes } from '../protobuf.ts';
import { checkBftOptions, leaderRotationOn } from './bft-options.ts';
import { blockValidationPolicy, listedIdentities } from './block-validation.ts';
import { readCertificate } from './certificates.ts';
import type { FabricConfig } from './config.ts';
import { encodePolicy, type Policy } from './config-tree.ts';
import { ConfigError, inContext, parseMessage } from './message.ts';
import { formatPolicy } from './policy-text.ts';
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
