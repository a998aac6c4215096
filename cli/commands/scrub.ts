/** `verbatim server scrub`: finds the real folders of the orderers, and checks their files. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { exitCodes, Failure, throwFailures } from '../../base/failure.ts';
import { stateFileName } from '../../counter/process/state-file.ts';
import { findOrderer } from '../backup/location.ts';
import { fetchMembers, findRemoteUrls } from '../channel/administration.ts';
import { requestFailure } from '../client/connection.ts';
import { useCredentialsOf } from '../client/credentials.ts';
import {
  counterFolder,
  type FabricNetwork,
  fabricHome,
  findFabricNetwork,
  ordererFolder,
} from '../fabric/home.ts';
import { participationClient, superviseFabric } from '../fabric/orderers.ts';
import { connectToAdminPorts } from '../fabric/participation.ts';
import {
  findInstalledFolders,
  findLedgerProcess,
  ownApiUrl,
  readFolderConfig,
} from '../machine/orderer-folder.ts';
import {
  apiUrl,
  counterHome,
  findNetwork,
  type Network,
  networkHome,
  openNetwork,
  ordererHome,
} from '../network/home.ts';
import { supervise } from '../network/orderers.ts';
import { findOtherMachine, requireThisMachine } from '../network/other-machines.ts';
import { defineCommand, exampleHelp } from '../terminal/output.ts';
import {
  counterPart,
  partsOfRunning,
  partsOfRunningFabric,
  partsOfStopped,
  partsOfStoppedFabric,
  type ScrubbedPart,
} from '../volume/scrub-parts.ts';

type Target = {
  /** The number of the orderer, or its place. */
  readonly id: number | string;
  readonly findParts: () => Promise<readonly ScrubbedPart[]>;
  /** Where a local network has its counter, if it has one. */
  readonly counter?: string;
  /** The error if its first channel has no blocks. */
  readonly whyEmpty?: string;
};

async function findTargets(folder: string | undefined): Promise<Target[]> {
  if (folder !== undefined) return targetsIn(resolve(folder));
  const urls = await findRemoteUrls();
  if (urls !== undefined) return remoteTargets(urls);
  const installed = findNetwork() ? [] : findInstalledFolders(networkHome());
  if (installed.length > 0) return installed.map(folderTarget);
  if (!findNetwork() && findFabricNetwork(fabricHome())) return targetsIn(fabricHome());
  const network = openNetwork();
  await requireThisMachine(network);
  return network.orderers.map((id) => localTarget(network, id));
}

function targetsIn(folder: string): Target[] {
  const network = findFabricNetwork(folder);
  if (network !== undefined) return network.orderers.map((id) => fabricTarget(network, id));
  const { kind } = findOrderer(folder) ?? {};
  if (kind === 'fabric')
    return [{ id: `in ${folder}`, findParts: () => partsOfStoppedFabric(folder) }];
  if (kind === undefined && existsSync(join(folder, stateFileName)))
    return [{ id: `of ${folder}`, findParts: async () => [], counter: folder }];
  return [folderTarget(folder)];
}

function fabricTarget(network: FabricNetwork, id: number): Target {
  const ask = () => partsOfRunningFabric(participationClient(network, id));
  if (network.hosts !== undefined) return { id, findParts: ask };
  const read = () => partsOfStoppedFabric(ordererFolder(network.home, id));
  const findParts = superviseFabric(network).isInUse(id) ? ask : read;
  return { id, findParts, counter: counterFolder(network.home, id) };
}

function folderTarget(folder: string): Target {
  const config = readFolderConfig(folder);
  return {
    id: config.id,
    whyEmpty: `${folder} has no blocks: the orderer was never started in this folder`,
    async findParts() {
      if (findLedgerProcess(folder) !== undefined) {
        useCredentialsOf(config);
        return partsOfRunning(ownApiUrl(config));
      }
      return partsOfStopped(folder);
    },
  };
}

function localTarget(network: Network, id: number): Target {
  const folder = ordererHome(network.home, id);
  return {
    id,
    counter: counterHome(network.home, id),
    async findParts() {
      if (supervise(network).isInUse(id)) return partsOfRunning(apiUrl(network, id));
      const address = await findOtherMachine(network, id);
      if (address === undefined) return partsOfStopped(folder);
      throw new Error(`it runs on another machine, ${address}. Set VERBATIM_API to its URL`);
    },
  };
}

/** The folders here are only templates, so each member is checked through its API. */
async function remoteTargets(urls: readonly string[]): Promise<Target[]> {
  const { config, responders } = await fetchMembers(urls, { acceptsDoubt: true });
  return config.consenters.map(({ id }) => ({
    id,
    async findParts() {
      const url = responders.find((found) => found.id === id)?.url;
      if (url !== undefined) return partsOfRunning(url);
      throw new Error(
        'it does not respond. On its machine, `verbatim server scrub` checks its folder',
      );
    },
  }));
}

const scrubCommand = defineCommand(
  'scrub',
  'check every stored file of all orderers; running ones repair damage from the others',
)
  .option('--home <folder>', 'check only the orderer, counter or Fabric network of this folder')
  .option('--orderer <host:port...>', 'for running Fabric orderers: their admin ports')
  .option('--ca-file <file>', 'the CA of these ports, as for osnadmin')
  .option('--client-cert <file>', 'the TLS certificate of an administrator')
  .option('--client-key <file>', 'its private key')
  .addHelpText(
    'after',
    `\nOn the machine of an orderer, it checks that orderer.\n${exampleHelp('verbatim server scrub')}`,
  )
  .action(async ({ home, orderer, ...tls }) => {
    if (home !== undefined && orderer !== undefined)
      throw new Failure('usage', 'Use either --home or --orderer.');
    const named = connectToAdminPorts(orderer ?? [], tls).orderers.map(
      (client): Target => ({ id: client.address, findParts: () => partsOfRunningFabric(client) }),
    );
    const failures: Failure[] = [];
    /** Records a failure, so that the other orderers and channels are still checked. */
    const noteFailure = (subject: string) => (error: unknown) => {
      const { message } = requestFailure(error) as Error;
      failures.push(new Failure('failed', `${subject} was not checked: ${message}`));
    };
    for (const { id, findParts, counter, whyEmpty } of orderer ? named : await findTargets(home)) {
      const parts = [...((await findParts().catch(noteFailure(`Orderer ${id}`))) ?? [])];
      if (counter !== undefined && existsSync(counter)) parts.push(counterPart(counter));
      for (const { name, scrub } of parts) {
        const subject = name === undefined ? `Orderer ${id}` : `Orderer ${id}, ${name}`;
        await scrub((message) => console.error(`${subject}: ${message}`))
          .then(({ blocks, damaged }) => {
            if (blocks === 0 && damaged === 0 && name === undefined && whyEmpty)
              throw new Error(whyEmpty);
            const counts = `${blocks === undefined ? '' : `${blocks} blocks, `}${damaged} damaged`;
            console.log(`${subject}: ${counts}`);
            if (damaged > 0) process.exitCode = exitCodes.unverified;
          })
          .catch(noteFailure(subject));
      }
    }
    throwFailures(failures);
  });

export const commands = [scrubCommand];
