/**
 * The kind of channel that a REST orderer has: it signs with the orderer's key, finds the others at the
 * addresses in the settings and in the chain, and reads their chains through their REST API.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { diskFolder } from '../../../base/io/disk.ts';
import { makeDurable } from '../../../base/io/durable-folder.ts';
import type { Fetch } from '../../../client/transport/fetch.ts';
import type { ChannelConfig } from '../../../ledger/config/config.ts';
import { admitsOrderer } from '../../../ledger/consortium/member-update.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { readAnchor } from '../../../ledger/verify/anchor.ts';
import { createAdministration } from '../../api-adapter/administration.ts';
import { findSigner, loadOrdererKeys } from '../../files/identity.ts';
import { unpackProposal } from '../../files/introduction.ts';
import { checkFoldersWritable, explainStartError } from '../../files/start-error.ts';
import { FileError, readStoredFile } from '../../files/stored-file.ts';
import { sizingOf } from '../../pruning/disk-budget.ts';
import { hasForeignFiles } from '../../recovery/incarnation.ts';
import { limitBytesOf, type OrdererConfig } from '../../settings/config.ts';
import { transportOpener } from '../../transport/open-transport.ts';
import { genesisFile } from '../channels/channel-folders.ts';
import type { RunContext } from '../channels/channel-run.ts';
import type { ChannelConnections } from '../channels/open-channel.ts';
import { oneOfMany } from '../channels/open-storage.ts';
import { guardOf } from './key-identities.ts';
import { otherOrderers } from './other-orderers.ts';
import { openPeerCredentials, peerFetchOf } from './peer-fetch.ts';

/** The settings at the start of the orderer, and as they are in its file now. */
export type RestSetup = {
  readonly atStart: OrdererConfig;
  readonly current: OrdererConfig;
  readonly channelCount: number;
};

export type RestCalls = Awaited<ReturnType<typeof openRestChannel>>['calls'];

const genesisRemedy = 'copy it again from another orderer';

/** Opens a further channel, in one of the threads of the host. */
export function openKind(context: RunContext<RestSetup, never>) {
  const { folder, setup, log } = context;
  const settings = { get: () => setup().current };
  const peerFetch = peerFetchOf(settings, openPeerCredentials(setup().atStart, log), log);
  return openRestChannel(context, join(folder, genesisFile), peerFetch).catch((error) => {
    throw explainStartError(error, folder);
  });
}

export async function openRestChannel(
  { name, folder, setup, sharedPorts, log, open }: RunContext<RestSetup, never>,
  genesis: string,
  peerFetch: Fetch,
) {
  const { atStart } = setup();
  const current = (): OrdererConfig => setup().current;
  const { block, config, anchored } = readGenesisFile(genesis);
  if (config.channel !== name)
    throw new FileError(`${genesis} is block 0 of channel ${config.channel}: ${genesisRemedy}`);
  checkFoldersWritable(folder);
  if (await hasForeignFiles(diskFolder(folder)))
    await Promise.all([folder, genesis].map(makeDurable));
  const isFirstChannel = folder === atStart.home;
  let newest = (): ChannelConfig => config;
  const connections: ChannelConnections = {
    anchored,
    remoteChains: otherOrderers({ settings: current, config: () => newest(), peerFetch, log }),
    signer: (own) => findSigner(atStart.key, own),
    transport: transportOpener({
      settings: () => current().transport,
      channel: name,
      isFirstChannel,
      guard: guardOf(atStart),
      sharedPorts,
      log,
    }),
  };
  const diskShareBytes = (): number => limitBytesOf(current()) / setup().channelCount;
  const opened = await open(
    { ...atStart, ...(!isFirstChannel && oneOfMany), genesis, diskShareBytes },
    block,
    connections,
  );
  newest = () => opened.epochs.configs.newest;
  const dependencies = {
    ...opened,
    signForClients: atStart.api.signForClients,
    endpoints: () => ({ ...listedEndpoints(newest()), ...current().api.endpoints }),
    administration: createAdministration(
      opened.epochs,
      () => {
        const {
          api,
          transport: { addresses, fallback },
        } = current();
        return { id: atStart.id, folder: atStart.home, access: api.access, addresses, fallback };
      },
      () => loadOrdererKeys(atStart.key, atStart.id),
      () => existsSync(atStart.counter.socket),
      async (key, proposal) => admitsNewcomer(newest(), key, proposal),
    ),
  };
  const readSizing = async () => sizingOf(newest());
  return { dependencies, calls: { pruneOldest: opened.pruneOldest, readSizing } };
}

/** Throws a FileError if the file is missing, or holds no block 0 or trust anchor. */
export function readGenesisFile(file: string) {
  const bytes = readStoredFile(file, genesisRemedy);
  try {
    const { genesis, config, configs } = readAnchor(fastestCrypto, bytes);
    return { block: genesis.bytes, config: genesis, anchorBlock: config.block, anchored: configs };
  } catch (cause) {
    const { message } = cause as Error;
    throw new FileError(`${file} cannot be used (${message}): ${genesisRemedy}, as a binary file`);
  }
}

const listedEndpoints = ({ consenters }: ChannelConfig): Record<number, string> =>
  Object.fromEntries(
    consenters.flatMap(({ id, addresses }) => (addresses ? [[id, addresses.api]] : [])),
  );

function admitsNewcomer(config: ChannelConfig, key: string, proposal: Uint8Array): boolean {
  const shown = unpackProposal(proposal);
  if (shown === undefined) return false;
  return admitsOrderer(fastestCrypto, config, shown.terms, shown.approvals, key, Date.now());
}
