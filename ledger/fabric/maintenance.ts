/**
 * Maintenance mode (ConsensusType.state), in which a channel changes its consensus type. Entering and
 * leaving it are updates of their own, so that all orderers change the type at the same block.
 */

import { equalBytes } from '../protobuf.ts';
import { checkBftOptions } from './bft.ts';
import { hasMaintenanceMode } from './capabilities.ts';
import type { FabricConfig } from './config.ts';
import { openConfigUpdate, parseConfigUpdate } from './envelopes.ts';
import { hasFastPath, withFastPath } from './fast-path-field.ts';
import { ConfigError, inContext, parseMessage } from './message.ts';
import { parseRaftMetadata } from './raft.ts';

const stateNames = { normal: 'STATE_NORMAL', maintenance: 'STATE_MAINTENANCE' } as const;

/** Throws in Fabric's words if `next` breaks the rules. `updateEnvelope` leads from one to the other. */
export function checkMaintenance(
  current: FabricConfig,
  next: FabricConfig,
  updateEnvelope: Uint8Array,
): void {
  const [before, after] = [current.consensus, next.consensus];
  const types = `from ${before.type} to ${after.type}`;
  const states = `from ${stateNames[before.state]} to ${stateNames[after.state]}`;
  if (!hasMaintenanceMode(current.capabilities.orderer)) {
    const attempt = 'next config attempted to change ConsensusType';
    if (after.state !== 'normal') {
      const state = stateNames[after.state];
      throw new ConfigError(`${attempt}.State to ${state}, but capability is disabled`);
    }
    if (before.type !== after.type) {
      throw new ConfigError(`${attempt}.Type ${types}, but capability is disabled`);
    }
    return;
  }
  if (before.state !== after.state) {
    checkSingleChange(updateEnvelope);
    const changing = `but ConsensusType.State is changing ${states}`;
    if (before.type !== after.type) {
      throw new ConfigError(`attempted to change ConsensusType.Type ${types}, ${changing}`);
    }
    // `configtxlator` drops the fields that it does not know, and so switches the fast path off.
    const isFastPathDropped =
      hasFastPath(before.metadata) &&
      equalBytes(withFastPath(before.metadata, false), after.metadata);
    if (!equalBytes(before.metadata, after.metadata) && !isFastPathDropped) {
      throw new ConfigError(`attempted to change ConsensusType.Metadata, ${changing}`);
    }
  }
  if (before.type === after.type) return;
  const attempt = `attempted to change consensus type ${types}`;
  for (const [name, { state }] of Object.entries({ current: before, next: after })) {
    if (state === 'maintenance') continue;
    const reason = `${name} config ConsensusType.State is not in maintenance mode`;
    throw new ConfigError(`${attempt}, but ${reason}`);
  }
  if (after.type !== 'BFT') throw new ConfigError(`${attempt}, transition not supported`);
  checkMigration(current, next);
}

/** Throws unless the update changes the value ConsensusType only. */
function checkSingleChange(updateEnvelope: Uint8Array): void {
  const { writeSet } = parseConfigUpdate(openConfigUpdate(updateEnvelope).update);
  const orderer = writeSet?.groups.get('Orderer');
  const errors: readonly (readonly [boolean, string])[] = [
    [!writeSet?.groups.size, 'config update contains no changes'],
    [!!writeSet?.values.size, 'config update contains changes to values in group Channel'],
    [(writeSet?.groups.size ?? 0) > 1, 'config update contains changes to more than one group'],
    [orderer === undefined, 'update does not contain the Orderer group'],
    [!!orderer?.groups.size, 'config update contains changes to groups within the Orderer group'],
    [
      !orderer?.values.has('ConsensusType'),
      'config update does not contain the ConsensusType value',
    ],
    [
      (orderer?.values.size ?? 0) > 1,
      'config update contain more then just the ConsensusType value in the Orderer group',
    ],
  ];
  const error = errors.find(([isViolated]) => isViolated);
  if (error !== undefined) throw new ConfigError(error[1]);
}

/** From Raft to BFT: the same consenters, and valid options. */
function checkMigration(current: FabricConfig, next: FabricConfig): void {
  const options = inContext('failed to unmarshal BFT metadata configuration', () =>
    parseMessage('BftOptions', next.consensus.metadata),
  );
  inContext('invalid BFT metadata configuration', () => checkBftOptions(options));
  const raft = parseRaftMetadata(current.consensus.metadata).consenters;
  const bft = next.consenters;
  const invalid = (reason: string) =>
    new ConfigError(`invalid BFT consenter mapping configuration: ${reason}`);
  if (bft.length === 0) throw invalid('Invalid new config: bft consenters are missing');
  if (bft.length !== raft.length) {
    const counts = `${bft.length} is not equal to the number of raft consenters: ${raft.length}`;
    throw invalid(`Invalid new config: the number of bft consenters: ${counts}`);
  }
  for (const consenter of raft) {
    const isKept = bft.some(
      ({ host, port, clientTlsCertificate, serverTlsCertificate }) =>
        host === consenter.host &&
        port === consenter.port &&
        clientTlsCertificate === consenter.clientTlsCertificate &&
        serverTlsCertificate === consenter.serverTlsCertificate,
    );
    if (!isKept) {
      const { host, port } = consenter;
      throw invalid(`No suitable BFT consenter for Raft consenter: host:"${host}" port:${port}`);
    }
  }
}
