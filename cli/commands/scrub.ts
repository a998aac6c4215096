/** `verbatim scrub`: finds the real ledgers of the orderers, and checks their blocks. */
import { resolve } from 'node:path';
import { Command } from 'commander';
import { fetchMembers, findRemoteUrls } from '../channel/administration.ts';
import { requestFailure } from '../client/connection.ts';
import { useCredentialsOf } from '../client/credentials.ts';
import { findLedgerProcess, ownApiUrl, readFolderConfig } from '../machine/orderer-folder.ts';
import { findInstalledFolders } from '../machine/unit.ts';
import {
  apiUrl,
  findNetwork,
  type Network,
  networkHome,
  openNetwork,
  ordererHome,
} from '../network/home.ts';
import { supervise } from '../network/orderers.ts';
import { findOtherMachine, requireThisMachine } from '../network/other-machines.ts';
import { exitCodes, Failure, throwFailures } from '../terminal/failure.ts';
import { exampleHelp } from '../terminal/output.ts';
import { channelsOfRunning, channelsOfStopped, type ScrubbedChannel } from '../volume/scrub.ts';

type Target = {
  readonly id: number;
  readonly findChannels: () => Promise<readonly ScrubbedChannel[]>;
  /** The error if its first channel has no blocks. */
  readonly whyEmpty?: string;
};

async function findTargets(folder: string | undefined): Promise<Target[]> {
  if (folder !== undefined) return [folderTarget(resolve(folder))];
  const urls = await findRemoteUrls();
  if (urls !== undefined) return remoteTargets(urls);
  const home = networkHome();
  const installed = findNetwork(home) ? [] : findInstalledFolders(home);
  if (installed.length > 0) return installed.map(folderTarget);
  const network = openNetwork(home);
  await requireThisMachine(network);
  return network.orderers.map((id) => localTarget(network, id));
}

function folderTarget(folder: string): Target {
  const config = readFolderConfig(folder);
  return {
    id: config.id,
    whyEmpty: `${folder} has no blocks: the orderer was never started in this folder`,
    async findChannels() {
      if (findLedgerProcess(folder) !== undefined) {
        useCredentialsOf(config);
        return channelsOfRunning(ownApiUrl(config));
      }
      return channelsOfStopped(folder);
    },
  };
}

function localTarget(network: Network, id: number): Target {
  const folder = ordererHome(network.home, id);
  return {
    id,
    async findChannels() {
      if (supervise(network).isInUse(id)) return channelsOfRunning(apiUrl(network, id));
      const address = await findOtherMachine(network, id);
      if (address === undefined) return channelsOfStopped(folder);
      throw new Error(`it runs on another machine, ${address}. Set VERBATIM_API to its URL`);
    },
  };
}

/** The folders here are only templates, so each member is checked through its API. */
async function remoteTargets(urls: readonly string[]): Promise<Target[]> {
  const { config, responders } = await fetchMembers(urls);
  return config.consenters.map(({ id }) => ({
    id,
    async findChannels() {
      const url = responders.find((found) => found.id === id)?.url;
      if (url !== undefined) return channelsOfRunning(url);
      throw new Error('it does not respond. On its machine, `verbatim scrub` checks its folder');
    },
  }));
}

export const scrubCommand = new Command('scrub')
  .description(
    'check every stored block of all orderers; running ones repair damaged blocks from the others',
  )
  .option('--home <folder>', 'check only the orderer of this folder')
  .addHelpText(
    'after',
    `\nOn the machine of an orderer, it checks that orderer.\n${exampleHelp('verbatim scrub')}`,
  )
  .action(async ({ home }) => {
    const failures: Failure[] = [];
    /** Records a failure, so that the other orderers and channels are still checked. */
    const noteFailure = (subject: string) => (error: unknown) => {
      const { message } = requestFailure(error) as Error;
      failures.push(new Failure('failed', `${subject} was not checked: ${message}`));
    };
    for (const { id, findChannels, whyEmpty } of await findTargets(home)) {
      const channels = await findChannels().catch(noteFailure(`Orderer ${id}`));
      for (const { name, scrub } of channels ?? []) {
        const subject = name === undefined ? `Orderer ${id}` : `Orderer ${id}, channel ${name}`;
        await scrub((message) => console.error(`${subject}: ${message}`))
          .then(({ blocks, damaged }) => {
            if (blocks === 0 && name === undefined && whyEmpty) throw new Error(whyEmpty);
            console.log(`${subject}: ${blocks} blocks, ${damaged} damaged`);
            if (damaged > 0) process.exitCode = exitCodes.unverified;
          })
          .catch(noteFailure(subject));
      }
    }
    throwFailures(failures);
  });
