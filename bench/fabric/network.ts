/** The Fabric network of a benchmark, with our orderers or those of another executable `orderer`. */

import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { prepareCounter } from '../../cli/fabric/counters.ts';
import { createFabricNetwork } from '../../cli/fabric/create-network.ts';
import {
  certificatesFolder,
  type FabricNetwork,
  ordererFolder,
  type PeerOrganisation,
  peerOrganisation,
  settingsFile,
} from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { ordererProgram, portsOf, superviseFabric } from '../../cli/fabric/orderers.ts';
import { identityFolder } from '../../cli/fabric/organisation.ts';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { idsUpTo } from '../../cli/machine/network-file.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { Supervisor } from '../../cli/supervisor/supervisor.ts';
import { defaultSocketOf } from '../../counter/process/folder.ts';
import { encodeFirstBlock } from '../../ledger/config/first-block.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { encodeConfig } from '../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../ledger/fabric/encode-policy.ts';
import { faultModelPolicy, faultModelPolicyName } from '../../ledger/fabric/fault-model-policy.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { encodeMessage } from '../../ledger/protobuf-messages.ts';
import { environmentWithout, requirePid } from '../harness/servers.ts';
import type { TemporaryHome } from '../harness/temporary-home.ts';

/** A peer has the three ports from this much above the base port on, and its chaincode the next one. */
const peerPortOffset = 400;
export const chaincodePortOf = ({ peerPort }: PeerOrganisation): number => peerPort + 3;

type HostOptions = {
  /** Default: our orderers. */
  readonly executable?: string | undefined;
  readonly workers?: number | undefined;
  /** Replaces the usual `BatchTimeout` in a channel of type etcdraft. */
  readonly raftBatchTimeout?: string;
};

export async function createNetwork(
  home: string,
  count = 4,
  faultModel: FaultModelName = 'byzantine',
): Promise<FabricNetwork> {
  // The ports of peer and chaincode are checked as if they belonged to the first four orderers.
  const basePort = await findFreeBasePort(Math.max(count, 4), undefined, (base, id) => [
    ...portsOf(base, id),
    base + peerPortOffset + id - 1,
  ]);
  const network = await createFabricNetwork(home, {
    channel: 'bench',
    basePort,
    orderers: idsUpTo(count),
    peers: '3',
    organisations: parseOrganisations(['Org1'], basePort + peerPortOffset),
    faultModel,
  });
  // Fabric's Raft orderers have no usable default for these folders. Ours ignore the section.
  if (isRaftNetwork(network))
    for (const id of network.orderers)
      appendFileSync(settingsFile(home, id), 'Consensus:\n  WALDir: wal\n  SnapDir: snapshots\n');
  return network;
}

const readConfig = (network: FabricNetwork): FabricConfig =>
  fabricConfigOfBlock(nodeCrypto, readFileSync(blockFile(network)));

/** True if the channel has the type etcdraft, for which Fabric's executable runs Raft. */
export const isRaftNetwork = (network: FabricNetwork): boolean =>
  readConfig(network).consensus.type === 'etcdraft';

/** The client that signs the transactions: its organisation and its MSP folder. */
export function clientIdentity({ home, organisations }: FabricNetwork) {
  const [organisation] = organisations;
  if (organisation === undefined || !('domain' in organisation)) throw new Error('no organisation');
  const root = certificatesFolder(home);
  const folder = identityFolder(root, peerOrganisation(organisation), 'client', 'User1');
  return { mspId: organisation.mspId, folder: join(folder, 'msp') };
}

/** Orderers with empty ledgers and new counters in the new folder `parent`. */
export async function hostOrderers(
  home: TemporaryHome,
  network: FabricNetwork,
  parent: string,
  { executable, workers, raftBatchTimeout }: HostOptions,
) {
  const { orderers } = network;
  const folder = (id: number): string => join(parent, `orderer${id}`);
  for (const id of orderers) {
    mkdirSync(folder(id), { recursive: true });
    home.addPidFile(pidFileIn(folder(id)));
    // Fabric's orderers look for the certificate of the admin server in the working folder.
    symlinkSync(join(ordererFolder(network.home, id), 'tls'), join(folder(id), 'tls'));
  }
  const counterFolder = (id: number): string => join(folder(id), 'counter');
  const withCounter = network.faultModel === 'hybrid' && executable === undefined ? orderers : [];
  for (const id of withCounter) home.addPidFile(pidFileIn(counterFolder(id)));
  const config = readConfig(network);
  const writeBlock = async (channel: string): Promise<void> => {
    const counters = await Promise.all(
      withCounter.map((id) => prepareCounter(counterFolder(id), channel, network)),
    );
    const block = createFirstBlock(config, channel, counters, raftBatchTimeout);
    writeFileSync(blockFile({ ...network, channel }), block);
  };
  await writeBlock(network.channel);
  const program = (id: number) => ({
    args: executable === undefined ? [ordererProgram, 'start'] : ['start'],
    environment: {
      ...environmentWithout(/^ORDERER_/),
      FABRIC_CFG_PATH: ordererFolder(network.home, id),
      ORDERER_FILELEDGER_LOCATION: join(folder(id), 'ledger'),
      ...(workers !== undefined && { ORDERER_VERBATIM_WORKERS: String(workers) }),
      ORDERER_VERBATIM_COUNTER_SOCKET: defaultSocketOf(counterFolder(id)),
    },
  });
  // A supervisor watches and joins one channel.
  const supervise = (channel: string) =>
    new Supervisor({
      ...superviseFabric({ ...network, channel }).network,
      folder,
      counters: { folder: counterFolder, lostAdvice: '' },
      program,
      allReadyTimeoutMs: Infinity,
    });
  const supervisors = [supervise(network.channel)];
  const launch = () => supervisors[0]!.launch(orderers, { detached: false, executable });
  return {
    pids: () => [
      ...orderers.map((id) => requirePid(`Orderer ${id}`, folder(id))),
      ...withCounter.map((id) => requirePid(`Counter ${id}`, counterFolder(id))),
    ],
    launch,
    async start() {
      await launch();
      for (const supervisor of supervisors) await supervisor.waitUntilReady();
    },
    stop: (ids?: readonly number[]) => supervisors[0]!.stop(ids),
    async addChannel(channel: string) {
      await writeBlock(channel);
      supervisors.push(supervise(channel));
      return supervisors.at(-1)!.waitUntilReady();
    },
  };
}

/**
 * The config block with which the orderers of a benchmark join a channel.
 * `config` for this channel, with these counters in the fault model `hybrid`. A channel of type etcdraft
 * gets the policy that `configtxgen` writes: Fabric's Raft orderers sign each block alone.
 */
function createFirstBlock(
  { channelGroup, consensus }: FabricConfig,
  channel: string,
  counters: readonly CounterEntry[],
  raftBatchTimeout?: string,
): Uint8Array {
  const orderer = channelGroup.groups.get('Orderer')!;
  const [values, policies] = [new Map(orderer.values), new Map(orderer.policies)];
  const element = { version: 0, modPolicy: 'Admins' };
  if (consensus.type === 'etcdraft') {
    policies.set('BlockValidation', { ...element, policy: metaPolicy('ANY', 'Writers') });
  }
  if (consensus.type === 'etcdraft' && raftBatchTimeout !== undefined) {
    const value = encodeMessage('BatchTimeout', { timeout: raftBatchTimeout });
    values.set('BatchTimeout', { ...element, value });
  }
  if (counters.length > 0) {
    const policy = faultModelPolicy({ name: 'hybrid', counters });
    policies.set(faultModelPolicyName, { ...element, policy });
  }
  const groups = new Map(channelGroup.groups).set('Orderer', { ...orderer, values, policies });
  const config = encodeConfig({ sequence: 0, channelGroup: { ...channelGroup, groups } });
  return encodeFirstBlock({ channel, timestampMs: Date.now(), nonce: randomBytes(24) }, config, 1);
}
