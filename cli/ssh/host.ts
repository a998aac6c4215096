/** Carries out the administrator's requests on the machine of an orderer, with the installer of `card` and `join`. */

import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { syncEntry } from '../../base/io/durable-folder.ts';
import { version } from '../../base/version.ts';
import { hostAndPort } from '../../ledger/config/addresses.ts';
import { type Card, signCard } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { formatIntroduction, introductionFile } from '../../orderer/files/introduction.ts';
import { writeLimit } from '../channel/disk-limit.ts';
import {
  installOrderer,
  listenAddress,
  newOrdererFolder,
  ownSettings,
  provideCard,
  tlsFiles,
} from '../consortium/install.ts';
import {
  findExitReason,
  isOrdererRunning,
  provideServiceCounter,
  requireServicePossible,
  startOrderer,
  stopOrderer,
  stopServiceCounter,
} from '../consortium/service.ts';
import { requireFitMachine } from '../machine/addresses.ts';
import {
  hasKey,
  provideKey,
  useNextKey,
  writeDurably,
  writeSecret,
} from '../machine/durable-files.ts';
import { asOwner, listOrdererFolders, readFolderConfig } from '../machine/orderer-folder.ts';
import { probe } from '../machine/probe.ts';
import { unitFolder, unitHome, unitOrdererOf } from '../machine/unit.ts';
import { type Addresses, setAddresses } from '../members/addresses.ts';
import { keepOldFolder, requireRenamable } from '../members/procedure.ts';
import { findOwnCard } from '../network/card-file.ts';
import { nextKeyFile, ordererKeyFile, ownCardFile } from '../network/home.ts';
import { readSettingsFile, settingsFile } from '../network/orderer-settings.ts';
import { waitOut } from '../terminal/progress.ts';
import {
  type Answer,
  type CardRequest,
  cardIn,
  chainOf,
  type InstallRequest,
  type Message,
  type SharedFiles,
  sharedNames,
} from './requests.ts';

const tls = tlsFiles(unitHome);
/** An earlier orderer of this machine uses its key until the new one is installed. */
const nextTlsKeyFile = `${tls.keyFile}.next`;
/** An orderer with wrong settings exits within this time. For a slow one, the administrator's command goes on waiting. */
const startTimeoutMs = 30_000;

/** Resolves to the answer, if the request has one. */
export async function serve(message: Message) {
  const [folder] = listOrdererFolders(unitHome);
  requireFittingMachine(message, folder);
  if (message.kind === 'card') return createCard(message);
  if (message.kind === 'install') return install(message);
  if (message.kind === 'retire') return retire(message.id, message.keptKey);
  if (folder === undefined) throw new Failure('failed', `It has no orderer in ${unitHome}.`);
  switch (message.kind) {
    case 'identify': {
      const { name, addresses } = message;
      return answerWith(
        signCard({ name, addresses }, loadIdentity(ordererKeyFile(folder)), nodeCrypto),
      );
    }
    case 'create-next-key': {
      const key = await asOwner(folder, () => provideKey(nextKeyFile(folder)));
      return { publicKey: key.publicKeyPem };
    }
    case 'files':
      return writeFiles(message.files);
    case 'start':
      await writeFiles(message.files);
      return start(folder);
    case 'address':
      return asOwner(folder, () => updateOverrides(folder, message.orderer, message.addresses));
    case 'limit':
      return writeLimit([folder], message.gigabytes);
    case 'use-next-key':
      return useNextKey(ordererKeyFile(folder));
    default:
      throw new Failure('usage', `Its verbatim ${version} does not know this request.`);
  }
}

function requireFittingMachine(message: Message, folder: string | undefined): void {
  // Other requests pass, because a token may have to be revoked in the middle of an upgrade.
  if (['card', 'install'].includes(message.kind) && message.version !== version)
    throw new Failure(
      'configuration',
      `It has verbatim ${version}, and the administrator has ${message.version}. Install the same version on both.`,
    );
  // A founder may still have the login, but the keys and clients here are now the member's.
  if (
    ['card', 'install', 'files', 'start', 'limit'].includes(message.kind) &&
    findOwnCard(unitHome)?.memberKey
  )
    throw new Failure(
      'configuration',
      `It is the server of a consortium's member, as ${ownCardFile(unitHome)} shows. Its orderer and clients are changed there.`,
    );
  if (folder === undefined) return;
  if (chainOf(unitHome) !== message.chain)
    throw new Failure(
      'configuration',
      `It has an orderer of another network. To give that up, stop it, and move ${unitHome} to another place.`,
    );
  if ('id' in message && folder !== unitFolder(message.id))
    throw new Failure(
      'usage',
      `It is the machine of orderer ${unitOrdererOf(folder)}, and not of orderer ${message.id}.`,
    );
}

const answerWith = ({ bytes }: Card): Answer => ({ card: Buffer.from(bytes).toString('base64') });

async function createCard({
  id,
  addresses,
  hasCounter,
  earlierKey,
  provider = 'tcp',
}: CardRequest): Promise<Answer> {
  requireServicePossible(unitHome);
  const listening = [addresses.api, addresses.transport].map((each) =>
    listenAddress(hostAndPort(each)),
  );
  // The predecessor on this machine keeps its ports until the new orderer is installed.
  await requireFitMachine(
    provider,
    listOrdererFolders(unitHome).some(isOrdererRunning) ? [] : listening,
  );
  const counter = hasCounter && { counter: await provideServiceCounter(id) };
  const isNewOrderer = !earlierKey || !hasKey(ordererKeyFile(unitFolder(id)), earlierKey);
  const card = await provideCard(unitHome, {
    name: `orderer${id}`,
    addresses,
    ...counter,
    isNewOrderer,
  });
  // That file marks the server of a consortium's member.
  await rm(ownCardFile(unitHome));
  const publicKey = await asOwner(dirname(tls.keyFile), provideTlsKey);
  return { ...answerWith(card), publicKey, time: new Date().toISOString() };
}

/** Each new orderer gets a new one. Returns the public key. */
async function provideTlsKey(): Promise<string> {
  const isInstalled =
    existsSync(tls.keyFile) && ![nextTlsKeyFile, newOrdererFolder(unitHome)].some(existsSync);
  return (await provideKey(isInstalled ? tls.keyFile : nextTlsKeyFile, 'p256')).publicKeyPem;
}

async function install(request: InstallRequest): Promise<void> {
  const { settings: model, certificate, urls } = request;
  const [card, folder] = [cardIn(request, 'The administrator'), unitFolder(model.id)];
  // Only this machine knows at which of its addresses it can listen.
  const own = ownSettings(card, model.id);
  const settings = {
    ...model,
    api: { ...model.api, listen: own.api['listen'] },
    transport: { ...own.transport, ...model.transport },
  };
  const { certificateFile } = readFolderConfig(folder, JSON.stringify(settings)).tls;
  const isCertified = certificate !== undefined && certificateFile === tls.certificateFile;
  if (!isCertified && certificateFile !== undefined && !existsSync(certificateFile))
    throw new Failure(
      'configuration',
      `The network uses certificates of your own CA, and ${certificateFile} is missing. Put it there with its key, for the user verbatim.`,
    );
  const roots = [Uint8Array.from(Buffer.from(request.genesis, 'base64'))];
  await installOrderer(unitHome, { card, settings, roots });
  await asOwner(dirname(tls.keyFile), async () => {
    if (!isCertified) return rm(nextTlsKeyFile, { force: true });
    if (existsSync(nextTlsKeyFile)) await rename(nextTlsKeyFile, tls.keyFile);
    await writeDurably(tls.certificateFile, certificate);
  });
  await writeFiles(request.files);
  await asOwner(folder, () => writeDurably(introductionFile(folder), formatIntroduction({ urls })));
  await start(folder);
}

const writeFiles = (files: SharedFiles): Promise<void> =>
  asOwner(unitHome, async () => {
    for (const name of sharedNames)
      if (files[name] !== undefined) await writeSecret(join(unitHome, name), files[name]);
  });

async function start(folder: string): Promise<void> {
  await startOrderer(folder, true);
  const config = readFolderConfig(folder);
  const options = { live: true, hasTls: config.tls.certificateFile !== undefined };
  await waitOut(startTimeoutMs, async () => {
    if (await probe(config.api.listen, options, '').catch(() => undefined)) return undefined;
    const reason = findExitReason(folder);
    if (reason === undefined) return 'Its orderer does not listen yet.';
    throw new Failure('failed', `Its orderer has exited. ${reason}`);
  });
}

/** Settings override the chain, so those that name an orderer must follow it. Only they have the fallback. */
function updateOverrides(folder: string, id: number, addresses: Addresses): Promise<void> {
  const { api, transport } = readSettingsFile(settingsFile(folder));
  return setAddresses([folder], id, {
    api: api.endpoints?.[id] && addresses.api,
    transport: transport.addresses?.[id] && addresses.transport,
    fallback: transport.fallback && addresses.fallback,
  });
}

async function retire(id: number, keptKey: string | undefined): Promise<void> {
  const folder = unitFolder(id);
  if (!existsSync(folder) || (keptKey && hasKey(ordererKeyFile(folder), keptKey))) return;
  requireRenamable(folder);
  await stopOrderer(folder);
  stopServiceCounter(id);
  keepOldFolder(folder);
  await syncEntry(unitHome);
}
