/** Puts the addresses of an owner's orderers into the chain, where the orderer of another party finds them. */

import { Failure } from '../../base/failure.ts';
import { type Addresses, addressesError } from '../../ledger/config/addresses.ts';
import { accessTo, findEndpoints, type Survey } from '../channel/administration.ts';
import { changeConfig } from '../channel/config-change.ts';
import { fetchFurtherChannels } from '../channel/network-channels.ts';
import { restRemedy } from '../network/recommended-settings.ts';
import { mostFrequent } from './remote-settings.ts';

/** Lists the addresses that the orderers use for each other. Those that a config has already stay as they are. */
export async function publishAddresses(survey: Survey): Promise<void> {
  const endpoints = findEndpoints(survey);
  const transports = mostFrequent(survey.installations.map(({ addresses }) => addresses));
  const addressesOf = (id: number): Addresses => {
    const addresses = { api: endpoints[id] ?? '', transport: transports[id] ?? '' };
    const error = addressesError(addresses);
    if (error === undefined) return addresses;
    throw new Failure(
      'configuration',
      `The orderers report no usable addresses of orderer ${id}: ${error}. They must not use shared memory, and this command needs the role operator.`,
    );
  };
  for (const name of [...(await fetchFurtherChannels(survey)), undefined])
    await changeConfig(accessTo(survey, name), ({ consenters, settings }) => {
      if (!settings.hardened)
        throw new Failure(
          'failed',
          `Only a hardened channel lists addresses. Run ${restRemedy(name)} first.`,
        );
      const listed = consenters.map((each) => ({
        ...each,
        addresses: each.addresses ?? addressesOf(each.id),
      }));
      return consenters.every(({ addresses }) => addresses) ? undefined : { consenters: listed };
    });
}
