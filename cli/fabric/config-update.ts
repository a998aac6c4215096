/**
 * Creates config updates that change the consenters of a channel: the list of consenters, the policy
 * BlockValidation, which must name the same ones, and the endpoints of their organisations. Such an update
 * may also switch the fast path, `strictBlocks` or `hardened`, or change the fault model.
 */

import { randomBytes } from 'node:crypto';
import { Failure } from '../../base/failure.ts';
import { signEnvelope } from '../../fabric/channels/own-envelope.ts';
import type { LocalIdentity } from '../../fabric/settings/local-msp.ts';
import { signerHeader } from '../../ledger/certificate.ts';
import { headerTypes, serializedIdentity } from '../../ledger/envelope.ts';
import { blockValidationPolicy } from '../../ledger/fabric/block-validation.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import {
  type ConfigGroup,
  type ConfigPolicy,
  type ConfigValue,
  emptyGroup,
  encodeOrdererUpdate,
  type Policy,
  stub,
} from '../../ledger/fabric/config-tree.ts';
import { countersOf } from '../../ledger/fabric/counters-in-force.ts';
import { hasFastPath, withFastPath } from '../../ledger/fabric/fast-path-field.ts';
import {
  faultModelPolicy,
  faultModelPolicyName,
  type StatedFaultModel,
} from '../../ledger/fabric/fault-model-policy.ts';
import {
  policySwitches,
  statedSwitch,
  switchPolicy,
  switchPolicyNames,
} from '../../ledger/fabric/switch-policies.ts';
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { concat, empty, equalBytes, getBytes, getRepeatedBytes } from '../../ledger/protobuf.ts';
import { layouts } from '../../ledger/protobuf-layouts.ts';
import { encodeMessage } from '../../ledger/protobuf-messages.ts';

/** ConsensusType.State STATE_MAINTENANCE. */
const maintenanceState = 1;

/** Whatever it leaves out stays as it is in the config in force. */
export type ConsenterChange = {
  /** An unchanged consenter must be the same object as in the config in force, so that its bytes are copied. */
  readonly consenters?: readonly FabricConsenter[];
  /** The addresses for clients and peers, of each organisation with orderers. */
  readonly endpoints?: FabricConfig['ordererEndpoints'];
  readonly fastPath?: boolean;
  readonly strictBlocks?: boolean;
  readonly hardened?: boolean;
  /** Default: the model in force, with the counters of `consenters`. */
  readonly faultModel?: StatedFaultModel;
};

/**
 * common.ConfigUpdate from the config in force to one with these consenters and endpoints. Undefined
 * if it has them already.
 */
export function createConsenterUpdate(
  config: FabricConfig,
  change: ConsenterChange,
): Uint8Array | undefined {
  const orderer = config.channelGroup.groups.get('Orderer') ?? emptyGroup;
  const groups = changedOrganisations(config, orderer, change.endpoints);
  const values = changedValues(orderer, consensusValues(config, orderer, change));
  const policies = changedPolicies(config, orderer, change);
  if (values.size + groups.size + policies.size === 0) return undefined;
  const hasNewMember = [...policies.keys()].some((name) => !orderer.policies.has(name));
  return encodeOrdererUpdate(config, { groups, values, policies }, { hasNewMember });
}

/** The values that differ, with their next versions. */
function changedValues(
  group: ConfigGroup,
  values: Readonly<Record<string, Uint8Array>>,
): ReadonlyMap<string, ConfigValue> {
  const changed = Object.entries(values).flatMap(([name, value]) => {
    const previous = group.values.get(name);
    // A new value would change the membership of the group, which needs other signatures.
    if (previous === undefined) throw missing(name);
    const { version, modPolicy } = previous;
    const isEqual = equalBytes(previous.value, value);
    return isEqual ? [] : [[name, { version: version + 1, value, modPolicy }] as const];
  });
  return new Map(changed);
}

const missing = (name: string): Failure =>
  new Failure('rejected', `The channel config has no ${name} for its orderers. Add it first.`);

/** The policies that depend on the consenters, the fault model and the switches, if they differ. */
function changedPolicies(
  config: FabricConfig,
  orderer: ConfigGroup,
  change: ConsenterChange,
): ReadonlyMap<string, ConfigPolicy> {
  if (!orderer.policies.has('BlockValidation')) throw missing('policy BlockValidation');
  const { consenters = config.consenters } = change;
  const model = change.faultModel ?? {
    name: config.faultModel.name,
    counters: countersOf({ consenters }),
  };
  const policies = new Map<string, Policy>();
  // Other tools write Raft channels without the identities, and with another policy.
  if (consenters.every(({ mspId }) => mspId !== ''))
    policies.set('BlockValidation', blockValidationPolicy(consenters, model.name));
  if (model.name !== 'byzantine' || orderer.policies.has(faultModelPolicyName))
    policies.set(faultModelPolicyName, faultModelPolicy(model));
  for (const setting of policySwitches) {
    const isOn = statedSwitch(config.channelGroup, setting) === true;
    if ((change[setting] ?? isOn) !== isOn)
      policies.set(switchPolicyNames[setting], switchPolicy(!isOn));
  }
  const changed = [...policies].flatMap(([name, policy]) => {
    const previous = orderer.policies.get(name);
    if (equalBytes(previous?.policy?.value ?? empty, policy.value)) return [];
    // A new policy of Verbatim gets the same modification policy as the consensus type.
    const { modPolicy } = previous ?? orderer.values.get('ConsensusType') ?? orderer;
    return [[name, { version: previous ? previous.version + 1 : 0, policy, modPolicy }] as const];
  });
  return new Map(changed);
}

/** The values that list the consenters and have `fastPath`. Consenters that stay are copied. */
function consensusValues(
  config: FabricConfig,
  orderer: ConfigGroup,
  change: ConsenterChange,
): Record<string, Uint8Array> {
  const { type, metadata } = config.consensus;
  const { consenters = config.consenters, fastPath = hasFastPath(metadata) } = change;
  const state = config.consensus.state === 'maintenance' ? maintenanceState : 0;
  const consensusType = (next: Uint8Array) => ({
    ConsensusType: encodeMessage('ConsensusType', {
      type,
      metadata: withFastPath(next, fastPath),
      state,
    }),
  });
  const isRaft = type === 'etcdraft';
  const list = isRaft ? metadata : (orderer.values.get('Orderers')?.value ?? empty);
  // The list is the first field of both messages.
  const present = getRepeatedBytes(list, layouts.Orderers.consenterMapping.number);
  const items = consenters.map((each) => present[config.consenters.indexOf(each)] ?? each);
  if (!isRaft) {
    return {
      Orderers: encodeMessage('Orderers', { consenterMapping: items }),
      ...(fastPath !== hasFastPath(metadata) && consensusType(metadata)),
    };
  }
  const options = getBytes(metadata, layouts.RaftMetadata.options.number);
  return consensusType(encodeMessage('RaftMetadata', { consenters: items, options }));
}

/** The organisations whose endpoints differ, by the names of their groups. */
function changedOrganisations(
  config: FabricConfig,
  orderer: ConfigGroup,
  endpoints = config.ordererEndpoints,
): ReadonlyMap<string, ConfigGroup> {
  const changed = [...orderer.groups].flatMap(([name, group]) => {
    const organisation = config.values.orderer.organizations.get(name);
    const addresses = endpoints.find(({ mspId }) => mspId === organisation?.msp.id);
    // An organisation without the value Endpoints relies on the addresses of the channel group.
    if (addresses === undefined || addresses.endpoints === organisation?.endpoints) return [];
    const Endpoints = encodeMessage('OrdererAddresses', { addresses: addresses.endpoints });
    const values = changedValues(group, { Endpoints });
    return values.size === 0 ? [] : [[name, stub(group, { values })] as const];
  });
  return new Map(changed);
}

/**
 * An envelope of type CONFIG_UPDATE with the signatures of these administrators, of whom the first
 * one sends it.
 */
export function signConfigUpdate(
  channel: string,
  update: Uint8Array,
  administrators: readonly [LocalIdentity, ...LocalIdentity[]],
): Uint8Array {
  const signatures = administrators.map((administrator) => {
    const creator = serializedIdentity(administrator.mspId, administrator.certificate);
    const signatureHeader = signerHeader({ id: 0, creator }, randomBytes(24));
    const signature = administrator.signer.sign(concat([signatureHeader, update]));
    return encodeMessage('ConfigSignature', { signatureHeader, signature });
  });
  const data = encodeMessage('ConfigUpdateEnvelope', { configUpdate: update, signatures });
  return signEnvelope(administrators[0], { type: headerTypes.configUpdate, channel, data });
}
