/**
 * The rules for config updates of channels whose consensus type is `etcdraft`, in Fabric's words.
 * Whether consenters are active is not checked: orderers would reach different verdicts.
 */
import type { Crypto } from '../crypto-interface.ts';
import { checkTlsCertificate } from './certificates.ts';
import type { FabricConfig } from './config.ts';
import { readDuration } from './duration.ts';
import { ConfigError, inContext } from './message.ts';
import {
  hasConsenterIdentities,
  parseRaftMetadata,
  type RaftConsenter,
  type RaftMetadata,
} from './raft.ts';

export function checkRaftConfig(crypto: Crypto, current: FabricConfig, next: FabricConfig): void {
  const { type, metadata } = next.consensus;
  if (metadata.length === 0) return;
  const { organizations } = next.values.orderer;
  if (type === 'BFT') {
    for (const [name, { endpoints }] of organizations) {
      if (endpoints.length > 0) continue;
      const context = 'illegal orderer config detected during consensus metadata validation';
      throw new ConfigError(`${context}: endpoints of org ${name} are missing`);
    }
    return;
  }
  if (type !== 'etcdraft') {
    const context = 'illegal consensus type detected during consensus metadata validation';
    throw new ConfigError(`${context}: ${type}`);
  }
  const { consenters: before } = parseRaftMetadata(current.consensus.metadata);
  const raft = inContext('failed to unmarshal new etcdraft metadata configuration', () =>
    parseRaftMetadata(metadata),
  );
  inContext('invalid new config metadata', () => checkMetadata(crypto, raft, next));
  checkMembership(before, raft.consenters);
}

/** Throws an error if the consensus metadata of a channel that this orderer joins is invalid. */
export function checkJoinedRaftConfig(crypto: Crypto, config: FabricConfig): void {
  const { type, metadata } = config.consensus;
  if (type !== 'etcdraft') return;
  inContext('failed to validate config metadata of ordering config', () =>
    checkMetadata(crypto, parseRaftMetadata(metadata), config),
  );
}

/**
 * Peers would refuse the blocks of a channel whose policy BlockValidation still requires a quorum of
 * other consenters.
 */
export function checkRaftIdentities(current: FabricConfig, next: FabricConfig): void {
  if (!hasConsenterIdentities(current) || hasConsenterIdentities(next)) return;
  const { name, n, quorum } = next.faultModel;
  const rule = 'BlockValidation must require a quorum of the consenters';
  const order = 'and list their certificates in the order of the metadata';
  throw new ConfigError(`${rule}, ${order}: ${quorum} of ${n} in the fault model ${name}`);
}

function checkMetadata(
  crypto: Crypto,
  { consenters, options }: RaftMetadata,
  { values }: FabricConfig,
): void {
  if (options === undefined) throw new ConfigError('nil Raft config metadata options');
  const { heartbeatTick, electionTick, maxInflightBlocks, tickInterval } = options;
  if (heartbeatTick === 0 || electionTick === 0 || maxInflightBlocks === 0) {
    const ticks = `HeartbeatTick (${heartbeatTick}), ElectionTick (${electionTick})`;
    const blocks = `MaxInflightBlocks (${maxInflightBlocks})`;
    throw new ConfigError(`none of ${ticks} and ${blocks} can be zero`);
  }
  if (electionTick <= heartbeatTick) {
    const ticks = `ElectionTick (${electionTick}) must be greater than HeartbeatTick`;
    throw new ConfigError(`${ticks} (${heartbeatTick})`);
  }
  const context = `failed to parse TickInterval (${tickInterval}) to time duration`;
  if (inContext(context, () => readDuration(tickInterval)) === 0n) {
    throw new ConfigError('TickInterval cannot be zero');
  }
  if (consenters.length === 0) throw new ConfigError('empty consenter set');
  const msps = [...values.orderer.organizations.values()].map(({ msp }) => msp);
  const seen = new Set<string>();
  for (const { host, port, clientTlsCertificate, serverTlsCertificate } of consenters) {
    inContext(`consenter ${host}:${port} has invalid certificate`, () => {
      checkTlsCertificate(crypto, 'client', clientTlsCertificate, msps);
      checkTlsCertificate(crypto, 'server', serverTlsCertificate, msps);
    });
    if (seen.has(serverTlsCertificate) || seen.has(clientTlsCertificate)) {
      const certificates = `server cert: ${serverTlsCertificate}, client cert: ${clientTlsCertificate}`;
      throw new ConfigError(`duplicate consenter: ${certificates}`);
    }
    seen.add(serverTlsCertificate).add(clientTlsCertificate);
  }
}

/** One consenter may be added, removed or replaced at a time. */
function checkMembership(before: readonly RaftConsenter[], after: readonly RaftConsenter[]): void {
  const missingIn = (others: readonly RaftConsenter[]) => (consenter: RaftConsenter) =>
    !others.some((other) => other.clientTlsCertificate === consenter.clientTlsCertificate);
  const added = after.filter(missingIn(before)).length;
  const removed = before.filter(missingIn(after)).length;
  if (added <= 1 && removed <= 1) return;
  const requested = `add ${added} node(s), remove ${removed} node(s)`;
  const error = 'update of more than one consenter at a time is not supported';
  throw new ConfigError(`${error}, requested changes: ${requested}`);
}
