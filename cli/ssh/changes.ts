/** Changes the orderers by the procedures of `members/`, and does their steps on other machines by ssh. */

import { Failure } from '../../base/failure.ts';
import { isSamePlace } from '../../ledger/config/addresses.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { findConsenter, type Survey } from '../channel/administration.ts';
import { isHybrid } from '../channel/counters.ts';
import { fetchConfigs } from '../channel/network-channels.ts';
import { memberChannels } from '../members/consenter-change.ts';
import { findUnfinished, type TypedOptions } from '../members/joining-folder.ts';
import { findFreeId, joinOrderer, removeOrderer } from '../members/members.ts';
import { keepOldFolder } from '../members/procedure.ts';
import { rekeyOrderer } from '../members/rekey.ts';
import { openNetwork } from '../network/home.ts';
import { fetchNetworkState } from '../network/orderers.ts';
import { waitForState } from '../supervisor/orderer-state.ts';
import { ask } from './connection.ts';
import { chainOf, copySharedFiles } from './machines.ts';
import { adviseAbout, fetchCard, installAt, publicKeyIn } from './new-orderer.ts';
import { announce, choosePlace, requireAnnounceable, retirePredecessor } from './succession.ts';

/** A move is a replacement on another machine, because no key leaves its machine. */
export type Joining =
  | { readonly kind: 'add'; readonly id?: undefined }
  | { readonly kind: 'replace' | 'move'; readonly id: number };

export async function joinBySsh(
  survey: Survey,
  destination: string,
  { kind, id: replacedId }: Joining,
  flags: TypedOptions,
): Promise<string> {
  const { home, config } = survey;
  const replaced = replacedId === undefined ? undefined : findConsenter(config, replacedId);
  const { typed, addresses } = await choosePlace(openNetwork(home), destination, replacedId, flags);
  const unfinished = findUnfinished(survey, typed, replacedId);
  const present = config.consenters.find((each) => isSamePlace(each.addresses, addresses));
  const id = unfinished?.member.id ?? replacedId ?? present?.id ?? findFreeId(survey);
  if (kind !== 'replace' && unfinished === undefined && present?.id === id) {
    await waitForState(id, () => fetchNetworkState(home, id, addresses.api), {
      advice: adviseAbout(id, destination),
    });
    return `Orderer ${id} is at ${addresses.api} already, and ready.`;
  }
  const configs = await fetchConfigs(survey);
  requireAnnounceable(home, configs, [id]);
  if (replaced && !unfinished) {
    // A refused change must not leave a second key on the machine of a running orderer.
    const identity = generateSigner('ed25519').signer.publicKeyPem;
    await memberChannels(survey, [], id, true)[0]!.check({ ...replaced, identity });
  }
  const earlierKey = unfinished?.member.identity;
  const request = { id, addresses, hasCounter: configs.some(isHybrid), earlierKey };
  const orderer = await fetchCard(destination, chainOf(home), request);
  const { ordererKey: key, counter } = orderer.card;
  if (
    key !== earlierKey &&
    config.consenters.some(({ identity }) => publicKeyId(identity) === publicKeyId(key))
  )
    throw new Failure(
      'unverified',
      `${destination} sent the key of a present orderer instead of a new one.`,
    );
  // The machine has lost the key of an interrupted command, so that command begins again.
  if (unfinished && key !== earlierKey) keepOldFolder(unfinished.folder);
  const others = config.consenters.flatMap((each) => (each.id === id ? [] : each.id));
  return joinOrderer(survey, { ...typed, ownKey: key, ...(counter && { counter }) }, replacedId, {
    async install(joining) {
      await installAt(home, orderer, config.consenters);
      if (kind !== 'add' || typed.fallback !== undefined) await announce(home, joining, others);
    },
    async record() {
      await retirePredecessor(home, id, { destination, key });
      // The clients may have changed while it copied the chain.
      await copySharedFiles(home, [destination]);
    },
  });
}

export async function removeBySsh(survey: Survey, id: number): Promise<string> {
  await removeOrderer(survey, id);
  await retirePredecessor(survey.home, id);
  return `Orderer ${id} was removed.`;
}

export function rekeyBySsh(
  survey: Survey,
  id: number,
  destination: string,
  withoutProof = false,
): Promise<string> {
  const chain = chainOf(survey.home);
  return rekeyOrderer(survey, id, {
    withoutProof,
    machine: {
      createNextKey: async () =>
        publicKeyIn(
          await ask(destination, chain, { kind: 'create-next-key', id }),
          destination,
          'ed25519',
        ),
      useNextKey: () => ask(destination, chain, { kind: 'use-next-key', id }),
    },
  });
}
