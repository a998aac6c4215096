/** The Fabric network of a benchmark, with our orderers or those of another executable `orderer`. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFabricNetwork } from '../../cli/fabric/create-network.ts';
import {
  blockFile,
  certificatesFolder,
  type FabricNetwork,
  ordererFolder,
  peerOrganisation,
} from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { ordererProgram, portsOf, superviseFabric } from '../../cli/fabric/orderers.ts';
import { identityFolder } from '../../cli/fabric/organisation.ts';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { Supervisor } from '../../cli/supervisor/supervisor.ts';
import { encodeFirstBlock } from '../../ledger/config/genesis.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import type { ChannelHost } from '../harness/idle.ts';
import { environmentWithout, requirePid } from '../harness/servers.ts';
import type { TemporaryHome } from '../harness/temporary-home.ts';

const orderers = [1, 2, 3, 4];
const organisations = parseOrganisations(['Org1']);

export async function createNetwork(home: string): Promise<FabricNetwork> {
  const basePort = await findFreeBasePort(orderers.length, undefined, portsOf);
  return createFabricNetwork(home, {
    channel: 'bench',
    basePort,
    orderers,
    peers: '3',
    organisations,
  });
}

/** The client that signs the transactions: its organisation and its MSP folder. */
export function clientIdentity({ home }: FabricNetwork): { mspId: string; folder: string } {
  const [organisation] = organisations;
  if (organisation === undefined || !('domain' in organisation)) throw new Error('no organisation');
  const root = certificatesFolder(home);
  const folder = identityFolder(root, peerOrganisation(organisation), 'client', 'User1');
  return { mspId: organisation.mspId, folder: join(folder, 'msp') };
}

/** Orderers with empty ledgers in the new folder `parent`. Without `executable`, they are ours. */
export function hostOrderers(
  home: TemporaryHome,
  network: FabricNetwork,
  parent: string,
  executable?: string,
): ChannelHost {
  const folder = (id: number): string => join(parent, `orderer${id}`);
  for (const id of orderers) {
    mkdirSync(folder(id), { recursive: true });
    home.addPidFile(pidFileIn(folder(id)));
    // Fabric's orderers look for the certificate of the admin server in the working folder.
    symlinkSync(join(ordererFolder(network.home, id), 'tls'), join(folder(id), 'tls'));
  }
  const program = (id: number) => ({
    args: executable === undefined ? [ordererProgram, 'start'] : ['start'],
    environment: {
      ...environmentWithout(/^ORDERER_/),
      FABRIC_CFG_PATH: ordererFolder(network.home, id),
      ORDERER_FILELEDGER_LOCATION: join(folder(id), 'ledger'),
    },
  });
  // A supervisor watches and joins one channel.
  const supervise = (channel: string) =>
    new Supervisor({
      ...superviseFabric({ ...network, channel }).network,
      folder,
      program,
      allReadyTimeoutMs: Infinity,
    });
  const launch = { detached: false, executable };
  const supervisors = [supervise(network.channel)];
  return {
    pids: () => orderers.map((id) => requirePid(`Orderer ${id}`, folder(id))),
    async start() {
      await supervisors[0]!.launch(orderers, launch);
      for (const supervisor of supervisors) await supervisor.waitUntilReady();
    },
    stop: (ids?: readonly number[]) => supervisors[0]!.stop(ids),
    addChannel(channel) {
      const { bytes } = fabricConfigOfBlock(nodeCrypto, readFileSync(blockFile(network)));
      const first = { channel, timestampMs: Date.now(), nonce: randomBytes(24) };
      writeFileSync(blockFile({ ...network, channel }), encodeFirstBlock(first, bytes, 1));
      supervisors.push(supervise(channel));
      return supervisors.at(-1)!.waitUntilReady();
    },
  };
}
