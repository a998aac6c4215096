/** `verbatim network address` and `publish`: the addresses of orderers in the files of this machine, and in the chain. */

import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { type Addresses, addressesError } from '../../ledger/config/addresses.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { changeNetwork, findEndpoints, type Survey } from '../channel/administration.ts';
import { prepareChange } from '../channel/network-channels.ts';
import { loopbackRule } from '../consortium/review.ts';
import { findInstalledFolders, listOrdererFolders } from '../machine/orderer-folder.ts';
import { recordAddresses, setAddresses } from '../members/addresses.ts';
import { mostFrequent } from '../members/remote-settings.ts';
import { findNetwork, networkHome, openNetwork } from '../network/home.ts';
import { readSettingsFile, settingsFile } from '../network/orderer-settings.ts';
import { restRemedy } from '../network/recommended-settings.ts';
import { defineCommand } from '../terminal/output.ts';
import { changeCommand, ordererArgument } from './change-command.ts';

export const addressCommand = defineCommand(
  'address',
  'set the addresses of a new or moved orderer in the settings on this machine',
  'verbatim network address 5 --api 10.0.0.5:8001 --transport 10.0.0.5:7001',
)
  .argument(...ordererArgument)
  .option('--api <host:port>', 'address of its API')
  .option('--transport <host:port>', 'its address for the other orderers')
  .option('--fallback <host:port>', 'its address for the fallback to TCP, with verbs')
  .option('--home <folder>', 'folder of the orderer to change (default: all on this machine)')
  .action(async (id, { home, ...addresses }) => {
    if (Object.keys(addresses).length === 0)
      throw new Failure('usage', 'Name at least one of --api, --transport and --fallback.');
    const isAdministrator = home === undefined && findNetwork()?.hosts !== undefined;
    if (isAdministrator) {
      await recordAddresses(networkHome(), id, addresses);
      console.log(
        `The commands of this machine use these addresses of orderer ${id}. Run the same command on the machine of each orderer.`,
      );
      return;
    }
    const folders = home === undefined ? findFolders() : [resolve(home)];
    await setAddresses(folders, id, addresses);
    await sleep(liveFilesAgeMaxMs);
    for (const file of folders.map(settingsFile)) {
      const effect =
        readSettingsFile(file).id === id
          ? 'It listens there after its next start'
          : 'No restart is needed';
      console.log(`${file} has these addresses of orderer ${id}. ${effect}.`);
    }
  });

export const publishCommand = changeCommand(
  'publish',
  'list the addresses of all orderers in the chain, so that other parties can join',
  'verbatim network publish',
).action(async ({ key }) => {
  await changeNetwork(key, publishAddresses);
  console.log('All channels list the addresses of their orderers.');
});

function findFolders(): string[] {
  const installed = findNetwork() ? [] : findInstalledFolders(networkHome());
  return installed.length > 0 ? installed : listOrdererFolders(openNetwork().home);
}

/**
 * Lists in the chain the addresses that the orderers use for each other, so that the orderer of another party finds
 * them. Those that a config has already stay as they are.
 */
async function publishAddresses(survey: Survey): Promise<void> {
  if (survey.responders.every(({ cluster }) => cluster.provider === 'shm'))
    throw new Failure(
      'configuration',
      'The orderers use shared memory, which has no addresses that others can use. Run `verbatim network down` and `verbatim network up --provider tcp` first.',
    );
  const endpoints = findEndpoints(survey);
  const transports = mostFrequent(survey.installations.map(({ addresses }) => addresses));
  const addressesOf = (id: number): Addresses => {
    const addresses = { api: endpoints[id] ?? '', transport: transports[id] ?? '' };
    const error = addressesError(addresses);
    if (error === undefined) return addresses;
    throw new Failure(
      'configuration',
      `The orderers report no usable addresses of orderer ${id}: ${error}. This command needs the role operator.`,
    );
  };
  const change = await prepareChange(survey, ({ channel, consenters, settings }) => {
    if (!settings.hardened)
      throw new Failure(
        'failed',
        `Only a hardened channel lists addresses. Run ${restRemedy(channel)} first.`,
      );
    const listed = consenters.map((each) => ({
      ...each,
      addresses: each.addresses ?? addressesOf(each.id),
    }));
    return consenters.every(({ addresses }) => addresses) ? undefined : { consenters: listed };
  });
  await change();
  if (survey.local) console.error(`${loopbackRule}.`);
}
