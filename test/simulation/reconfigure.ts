/** Changes the channel config during a simulation run, as an administrator does. */

import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { computeEnvelopeId, encodeList, serializedIdentity } from '../../ledger/envelope.ts';
import { type FaultModelName, faultModelNames, faultModelOf } from '../../ledger/fault-model.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { consenterOf } from './keys.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** Returns undefined if the change is not possible now. */
type ConfigChanger = (
  cluster: SimulatedCluster,
  config: ChannelConfig,
  dice: number,
) => ConfigChange | undefined;

const key: ConfigChanger = ({ orderers, keys }, { consenters, sequence }, dice) => {
  const index = Math.floor(dice * consenters.length);
  const id = (consenters[index] as ConsenterEntry).id - 1;
  const signer = keys.signer(`orderer ${id}, key ${sequence}`);
  return orderers[id]?.isCorrect
    ? withConsenterAt(consenters, index, consenterOf(signer, id))
    : undefined;
};

const configChangers: readonly ConfigChanger[] = [
  function numbers(_cluster, _config, dice) {
    const checkpointInterval = 4 * 2 ** Math.floor(3 * dice);
    const verify = dice < 0.5 ? 'all' : 'weak-quorum';
    const depth = 1 + Math.floor(4 * dice);
    return { settings: { checkpointInterval, window: 2 * checkpointInterval, verify, depth } };
  },
  key,
  function replace(cluster, { consenters }, dice) {
    return withConsenterAt(
      consenters,
      Math.floor(dice * consenters.length),
      findNonMember(cluster, consenters),
    );
  },
  function remove({ profile }, { consenters, faultModel: { name } }) {
    const remaining = consenters.slice(0, -1);
    const toleratesEnoughFaults =
      remaining.length > 0 &&
      faultModelOf(name, remaining.length).f >= faultModelOf(name, profile.n).f;
    return toleratesEnoughFaults ? { consenters: remaining } : undefined;
  },
  function add(cluster, { consenters }) {
    return withConsenterAt(consenters, consenters.length, findNonMember(cluster, consenters));
  },
];

function withConsenterAt(
  consenters: readonly ConsenterEntry[],
  index: number,
  member: ConsenterEntry | undefined,
): ConfigChange | undefined {
  const updated = [...consenters];
  if (member !== undefined) updated[index] = member;
  return member && { consenters: updated };
}

function findNonMember(
  { signers, orderers }: SimulatedCluster,
  consenters: readonly ConsenterEntry[],
): ConsenterEntry | undefined {
  const nonMember = orderers.find(
    ({ id, mustRecover, mayHaveAmnesia }) =>
      mustRecover && !mayHaveAmnesia && consenters.every((member) => member.id !== id + 1),
  );
  const signer = signers[nonMember?.id ?? -1];
  return nonMember && signer && consenterOf(signer, nonMember.id);
}

/** Submits one random config update. Returns false if no change was possible. */
export function reconfigure(cluster: SimulatedCluster, dice: number): boolean {
  const diceValue = Math.floor(1000 * dice);
  const changer = configChangers[diceValue % configChangers.length] as ConfigChanger;
  return submitChange(cluster, changer, (diceValue % 97) / 97);
}

export const changeKey = (cluster: SimulatedCluster, dice: number): boolean =>
  submitChange(cluster, key, dice);

/** Switches the fast path on if it is off, and off if it is on. */
export function switchFastPath(cluster: SimulatedCluster): boolean {
  const fastPath: ConfigChanger = (_cluster, { settings }) => ({
    settings: { fastPath: !settings.fastPath },
  });
  return submitChange(cluster, fastPath, 0);
}

/** Switches `hardened` on if it is off, and off if it is on. It needs `strictBlocks`. */
export function switchHardened(cluster: SimulatedCluster): boolean {
  const hardened: ConfigChanger = (_cluster, { settings }) => ({
    settings: { hardened: !settings.hardened, strictBlocks: true },
  });
  return submitChange(cluster, hardened, 0);
}

/** Changes to another fault model that tolerates the faults of this run. */
export function switchFaultModel(cluster: SimulatedCluster, dice: number): boolean {
  const model: ConfigChanger = ({ faultyIds, profile }, { faultModel: { name, n } }) => {
    const candidates = faultModelNames.filter((other) => {
      const { f, b } = faultModelOf(other, n);
      return other !== name && faultyIds.size <= b && faultyIds.size + profile.amnesiaMax <= f;
    });
    const faultModel = candidates[Math.floor(dice * candidates.length)];
    return faultModel && { settings: { faultModel } };
  };
  return submitChange(cluster, model, dice);
}

export function submitFaultModel(cluster: SimulatedCluster, faultModel: FaultModelName): boolean {
  const model: ConfigChanger = () => ({ settings: { faultModel } });
  return submitChange(cluster, model, 0);
}

export function submitDuplicateWindow(cluster: SimulatedCluster, duplicateWindow: number): boolean {
  const window: ConfigChanger = () => ({ settings: { duplicateWindow } });
  return submitChange(cluster, window, 0);
}

/** Switches `strictBlocks` on through this orderer, which may be a faulty one. */
export function submitStrictBlocks(cluster: SimulatedCluster, orderer: SimulatedOrderer): boolean {
  const strictBlocks: ConfigChanger = () => ({ settings: { strictBlocks: true } });
  return submitChange(cluster, strictBlocks, 0, [orderer]);
}

/**
 * In `hybrid`, adds the counter of each consenter that has none. A change to `hybrid` lists the
 * instances that the counters have at the moment.
 */
function withCounters(
  cluster: SimulatedCluster,
  config: ChannelConfig,
  change: ConfigChange,
): ConfigChange {
  const { name } = config.faultModel;
  if ((change.settings?.faultModel ?? name) !== 'hybrid') return change;
  const consenters = (change.consenters ?? config.consenters).map((consenter) => {
    const listed = config.consenters.find(({ id }) => name === 'hybrid' && id === consenter.id);
    return { ...consenter, counter: listed?.counter ?? cluster.counters[consenter.id - 1]!.entry };
  });
  return { ...change, consenters };
}

/** Submits a config update in the name of the administrator, with a wrong signature. */
export function forgeConfig(cluster: SimulatedCluster, { channel }: SimulatedOrderer): boolean {
  if (channel === undefined) return false;
  const { keys, client, checker, random } = cluster;
  const identity = serializedIdentity('ClientMSP', client.publicKeyPem);
  const forger = { identity, signer: { ...client, sign: () => random.nonces.bytes(32) } };
  const change = { settings: { depth: 1 + (channel.config.settings.depth % 4) } };
  const options = { timestampMs: 0, nonce: random.nonces.bytes(24) };
  const envelope = configUpdate(keys, channel.epoch.configBlock, change, [forger], options);
  checker.envelopeChecker.onConfigForged(envelope);
  void channel.admission.submit(encodeList([envelope]), { wait: 'admitted', timeoutMs: 0 });
  return true;
}

/** Submits a config update to an orderer that knows the newest config. */
export function submitChange(
  cluster: SimulatedCluster,
  changer: ConfigChanger,
  dice: number,
  orderers = cluster.orderers.filter(({ isCorrect }) => isCorrect),
): boolean {
  const { keys, client, checker, random } = cluster;
  const channels = orderers.flatMap(({ channel }) => channel ?? []);
  const [channel] = channels.sort((a, b) => b.config.sequence - a.config.sequence);
  const drawn = channel && changer(cluster, channel.config, dice);
  if (channel === undefined || drawn === undefined) return false;
  const change = withCounters(cluster, channel.config, drawn);
  cluster.countEvent(`config: ${changer.name}`);
  const { epoch, config, admission } = channel;
  const identity = serializedIdentity('ClientMSP', client.publicKeyPem);
  const administrator = { identity, signer: client };
  const options = { timestampMs: 0, nonce: random.nonces.bytes(24) };
  const envelope = configUpdate(keys, epoch.configBlock, change, [administrator], options);
  checker.onEnvelopeSubmitted(
    envelope,
    Buffer.from(computeEnvelopeId(keys.sha256, envelope)).toString('hex'),
  );
  const { consenters = config.consenters } = change;
  const settings = { ...config.settings, ...change.settings };
  checker.onConfigUpdateSubmitted(envelope, cluster.checkedConfigOf(consenters, settings));
  void admission.submit(encodeList([envelope]), { wait: 'admitted', timeoutMs: 0 });
  return true;
}
