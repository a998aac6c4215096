/** `verbatim scrub`: finds the real ledgers of the orderers, and checks their blocks. */
import { resolve } from 'node:path';
import { Command } from 'commander';
import { fetchConfig } from '../channel/config-change.ts';
import { requestFailure } from '../client/connection.ts';
import { useCredentialsOf } from '../client/credentials.ts';
import { findResponders } from '../client/installations.ts';
import { findLedgerProcess, ownApiUrl, readFolderConfig } from '../machine/orderer-folder.ts';
import { findInstalledFolders } from '../machine/unit.ts';
import { remoteAccess } from '../members/remote-members.ts';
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
import { type ScrubResult, scrubRunning, scrubStopped } from '../volume/scrub.ts';

type Target = {
  readonly id: number;
  readonly scrub: (onMessage: (message: string) => void) => Promise<ScrubResult>;
};

async function findTargets(folder: string | undefined): Promise<Target[]> {
  if (folder !== undefined) return [folderTarget(resolve(folder))];
  const access = await remoteAccess();
  if (access !== undefined) return remoteTargets(access.urls);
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
    async scrub(onMessage) {
      if (findLedgerProcess(folder) !== undefined) {
        useCredentialsOf(config);
        return scrubRunning(ownApiUrl(config), onMessage);
      }
      const result = await scrubStopped(folder, onMessage);
      if (result.blocks + result.damaged > 0) return result;
      throw new Error(`${folder} has no blocks: the orderer was never started in this folder`);
    },
  };
}

function localTarget(network: Network, id: number): Target {
  const folder = ordererHome(network.home, id);
  return {
    id,
    async scrub(onMessage) {
      if (supervise(network).isRunning(id) || findLedgerProcess(folder) !== undefined)
        return scrubRunning(apiUrl(network, id), onMessage);
      const address = await findOtherMachine(network, id);
      if (address === undefined) return scrubStopped(folder, onMessage);
      throw new Error(`it runs on another machine, ${address}. Set VERBATIM_API to its URL`);
    },
  };
}

/** The folders here are only models, so each member is checked through its API. */
async function remoteTargets(urls: readonly string[]): Promise<Target[]> {
  const { consenters } = await fetchConfig(urls);
  const responders = await findResponders(urls, consenters);
  return consenters.map(({ id }) => ({
    id,
    async scrub(onMessage) {
      const url = responders.find((found) => found.id === id)?.url;
      if (url !== undefined) return scrubRunning(url, onMessage);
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
  .action(async ({ home }: { readonly home?: string }) => {
    const failures = new Map<number, Failure>();
    for (const { id, scrub } of await findTargets(home)) {
      try {
        const { blocks, damaged } = await scrub((message) =>
          console.error(`Orderer ${id}: ${message}`),
        );
        console.log(`Orderer ${id}: ${blocks} blocks, ${damaged} damaged`);
        if (damaged > 0) process.exitCode = exitCodes.unverified;
      } catch (error) {
        // The others are checked all the same.
        const { message } = requestFailure(error) as Error;
        failures.set(id, new Failure('failed', `Orderer ${id} was not checked: ${message}`));
      }
    }
    throwFailures(failures.values());
  });
