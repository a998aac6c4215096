/**
 * Gives an orderer a new key. The orderer switches to `key.pem.next` by itself in each channel whose
 * config lists that key, so the file keeps its name until all do.
 */

import { rmSync, statSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { accessTo, fetchConfig, findConsenter, type Survey } from '../channel/administration.ts';
import { inEach } from '../channel/config-change.ts';
import { fetchFurtherChannels } from '../channel/network-channels.ts';
import { findVoters } from '../channel/quorum-check.ts';
import { requireKeyProof } from '../client/installations.ts';
import { findResponders } from '../client/responders.ts';
import { provideKey, useNextKey } from '../machine/durable-files.ts';
import { readPublicKeyFile } from '../network/card-file.ts';
import { type Network, nextKeyFile, ordererHome, ordererKeyFile } from '../network/home.ts';
import { supervise } from '../network/orderers.ts';
import { waitOut } from '../terminal/progress.ts';
import { isListed, memberChannels } from './consenter-change.ts';
import { changeEntry } from './procedure.ts';
import { folderAt, layoutOf, listSteps, placeOf, step } from './remote-steps.ts';

/** Maximum time until an orderer votes with its new key. */
const readyTimeoutMs = 60_000;

type RekeyOptions = {
  /** The file with the new key. Its private key is in `key.pem.next` in the orderer's folder. */
  readonly publicKey?: string;
  /** True if an orderer that does not respond gets the key, too. */
  readonly withoutProof?: boolean;
  /** Does the steps on the orderer's machine, which are otherwise printed. */
  readonly machine?: { createNextKey(): Promise<string>; useNextKey(): Promise<unknown> };
};

export async function rekeyOrderer(
  survey: Survey,
  id: number,
  options: RekeyOptions,
): Promise<string> {
  const { config, responders, installations, local } = survey;
  const { publicKey: file, withoutProof = false, machine = local && keysHere(local, id) } = options;
  const consenter = findConsenter(config, id);
  const place = placeOf(survey, id);
  const keyFile = `${folderAt(installations, id)}/key.pem`;
  const identity = file ? readPublicKeyFile(file) : await machine?.createNextKey();
  if (!identity) throw new Failure('unfinished', stepsForKey(survey, id, keyFile));
  const member = { ...consenter, identity, counter: undefined };
  const url = responders.find((found) => found.id === id)?.url;
  const isAbsent = url === undefined && (local ? !supervise(local).isRunning(id) : withoutProof);
  if (!isListed(config, member) && !isAbsent) await requireKeyProof(url, member);
  const channels = memberChannels(survey, await fetchFurtherChannels(survey), id);
  await changeEntry(channels, member);
  if (!isAbsent && !local)
    await inEach(channels, ({ name }) => waitUntilVoting(accessTo(survey, name).urls, id));
  if (machine) {
    await machine.useNextKey();
    return isAbsent && !local
      ? `Orderer ${id} has a new key. Start it${place}.`
      : `Orderer ${id} uses a new key.`;
  }
  return step(
    isAbsent
      ? `The channel has the new key of orderer ${id}. Run this${place}, and start it:`
      : `Orderer ${id} uses the new key. Now run${place}:`,
    `mv --backup ${keyFile}.next ${keyFile}`,
  );
}

/** The steps for an orderer of a network on this machine. */
function keysHere(local: Network, id: number): RekeyOptions['machine'] {
  const folder = ordererHome(local.home, id);
  return {
    async createNextKey() {
      const missing = supervise(local).findMissingFolder(id);
      if (missing !== undefined) throw missing;
      // An earlier change may still put the key in this file in force, or has done so. A power failure can
      // leave the file empty.
      const file = nextKeyFile(folder);
      if (statSync(file, { throwIfNoEntry: false })?.size === 0) rmSync(file);
      return (await provideKey(file)).publicKeyPem;
    },
    useNextKey: () => useNextKey(ordererKeyFile(folder)),
  };
}

function stepsForKey(survey: Survey, id: number, keyFile: string): string {
  const { installations } = survey;
  const layout = layoutOf(installations, id);
  // `verbatim keygen` of earlier versions leaves the file to root.
  const isEarlier = !installations.some((installation) => installation.id === id);
  const steps = [
    step(
      `Create the new key${placeOf(survey, id)}:`,
      `verbatim keygen ${keyFile}.next > orderer${id}.pub`,
      ...(isEarlier && layout === 'unit' ? [`chown verbatim: ${keyFile}.next`] : []),
    ),
    step(
      `Copy orderer${id}.pub to this machine, and run:`,
      `verbatim network rekey ${id} --public-key orderer${id}.pub`,
    ),
  ];
  return `The channel is not changed yet.\n${listSteps(steps, layout)}`;
}

async function waitUntilVoting(urls: readonly string[], id: number): Promise<void> {
  const config = await fetchConfig(urls);
  const problem = await waitOut(readyTimeoutMs, async () =>
    findVoters(await findResponders(urls, config), config).includes(id)
      ? undefined
      : `The channel has the new key of orderer ${id}, but the orderer does not use it. Check that key.pem.next in its folder has this key and belongs to the orderer's user, and restart it.`,
  );
  if (problem !== undefined) throw new Failure('timeout', problem);
}
