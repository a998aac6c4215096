/**
 * The fault model of a channel under Fabric's rules. Peers refuse values that they do not know, and
 * `configtxlator` drops such fields. But all of Fabric's programs keep a policy with any name, also
 * `configtxgen` and Fabric's own orderers. So the model is the policy `VerbatimFaultModel` of the group
 * Orderer, which nothing evaluates. Its rule is `ANY crash`, `ANY byzantine`, or `ANY hybrid,<counter>,…`
 * with a counter for each consenter, in their order.
 */

import { type CounterEntry, checkCounters, formatCounter, parseCounters } from '../counters.ts';
import type { Crypto } from '../crypto-interface.ts';
import {
  type FaultModel,
  type FaultModelName,
  faultModelNames,
  faultModelOf,
} from '../fault-model.ts';
import { isQuorumPolicy } from './block-validation.ts';
import { type ConfigGroup, findOrdererPolicy, type Policy, policyTypes } from './config-tree.ts';
import { metaPolicy } from './encode-policy.ts';
import { parseMessage } from './message.ts';
import { hasConsenterIdentities, readRaftConsenters } from './raft.ts';
import type { FabricConsenter } from './values.ts';

export const faultModelPolicyName = 'VerbatimFaultModel';

export type StatedFaultModel = {
  readonly name: FaultModelName;
  /** In the order of the consenters. Empty unless the model is `hybrid`. */
  readonly counters: readonly CounterEntry[];
};

export const faultModelPolicy = ({ name, counters }: StatedFaultModel): Policy =>
  metaPolicy('ANY', [name, ...counters.map(formatCounter)].join(','));

/** Undefined if the policy is malformed. */
export function parseFaultModelPolicy({ type, value }: Policy): StatedFaultModel | undefined {
  if (type !== policyTypes.implicitMeta) return undefined;
  const [first, ...texts] = parseMessage('ImplicitMetaPolicy', value).subPolicy.split(',');
  const name = faultModelNames.find((each) => each === first);
  const counters = parseCounters(texts);
  if (name === undefined || counters === undefined) return undefined;
  return name === 'hybrid' || counters.length === 0 ? { name, counters } : undefined;
}

/**
 * True if a channel of type BFT can have this model. Fabric's Gateway needs the answers of a Byzantine
 * quorum there, and Fabric's tools write that quorum into the policy BlockValidation.
 */
export const suitsTypeBft = ({ n, quorum }: FaultModel): boolean =>
  quorum === faultModelOf('byzantine', n).quorum;

type Consensus = { readonly type: string; readonly metadata: Uint8Array };

/**
 * The consenters are `orderers`, the value of that name, or those of a Raft channel (`readRaftConsenters`), numbered
 * from 1. In `hybrid`, each consenter gets the counter that the policy lists.
 *
 * `faultModelError` says why the policy cannot take effect; the model is `byzantine` then. Verbatim's orderers refuse
 * such a config. Fabric's own accept it, so it must stay readable in the history of a chain.
 */
export function readMembership(
  crypto: Crypto,
  channelGroup: ConfigGroup,
  consensus: Consensus,
  orderers: readonly FabricConsenter[],
) {
  const policy = findOrdererPolicy(channelGroup, faultModelPolicyName);
  const stated = policy ? parseFaultModelPolicy(policy) : unstated;
  const { name, counters } = stated ?? unstated;
  const listed =
    consensus.type === 'etcdraft'
      ? readRaftConsenters(channelGroup, consensus.metadata, name)
      : orderers;
  const faultModel = faultModelOf(name, listed.length);
  const consenters: readonly FabricConsenter[] = listed.map((consenter, position) => {
    const counter = counters[position];
    return counter ? { ...consenter, counter } : consenter;
  });
  const error = stated
    ? (findQuorumError(channelGroup, consensus, consenters, faultModel) ??
      findCounterError(crypto, stated, consenters))
    : malformedText;
  if (error === undefined) return { consenters, faultModel, faultModelError: undefined };
  return {
    consenters: listed,
    faultModel: faultModelOf('byzantine', listed.length),
    faultModelError: `the policy ${faultModelPolicyName} is invalid: ${error}`,
  };
}

const unstated: StatedFaultModel = { name: 'byzantine', counters: [] };
const malformedText =
  'it must have the type ImplicitMeta, and the rule "ANY byzantine", "ANY crash" or "ANY hybrid,<key>:<instance>,…"';

/** Why peers would demand more signatures or answers than the quorum of the model gives them. */
function findQuorumError(
  channelGroup: ConfigGroup,
  consensus: Consensus,
  consenters: readonly FabricConsenter[],
  faultModel: FaultModel,
): string | undefined {
  if (suitsTypeBft(faultModel)) return undefined;
  const { name, n, quorum } = faultModel;
  const model = `the fault model ${name} has a quorum of ${quorum} of ${n} consenters`;
  const demanded = faultModelOf('byzantine', n).quorum;
  if (consensus.type !== 'etcdraft') {
    const remedy = 'use 1, 2, 3, 4 or 6 consenters, or a channel of type etcdraft';
    return `${model}, and Fabric's peers and Gateway require ${demanded} in a channel of type ${consensus.type}: ${remedy}`;
  }
  const isAccepted =
    !hasConsenterIdentities({ consensus, consenters }) ||
    isQuorumPolicy(channelGroup, consenters, name);
  return isAccepted
    ? undefined
    : `${model}, and the policy BlockValidation requires ${demanded}: change both in one update`;
}

function findCounterError(
  crypto: Crypto,
  { name, counters }: StatedFaultModel,
  consenters: readonly FabricConsenter[],
): string | undefined {
  if (name === 'hybrid' && counters.length !== consenters.length) {
    const counts = `it lists ${counters.length} counters, and there are ${consenters.length} consenters`;
    return `the fault model hybrid needs a counter for each consenter, in their order: ${counts}`;
  }
  try {
    checkCounters(crypto, name, consenters);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
