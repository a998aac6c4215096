/**
 * The kind of channel that a REST orderer has: it signs with the orderer's key, finds the others at the
 * addresses in the settings, and reads their chains through their REST API.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { diskFolder } from '../../../base/io/disk.ts';
import { makeDurable } from '../../../base/io/durable-folder.ts';
import { RemoteChain } from '../../../client/remote-chain.ts';
import type { Fetch } from '../../../client/request.ts';
import type { Consenter } from '../../../ledger/config/membership.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { readGenesis } from '../../../ledger/verify/audit.ts';
import { createAdministration } from '../../api-adapter/administration.ts';
import { findSigner, loadOrdererKeys } from '../../files/identity.ts';
import { checkFoldersWritable, explainStartError } from '../../files/start-error.ts';
import { FileError, readStoredFile } from '../../files/stored-file.ts';
import { hasForeignFiles } from '../../recovery/incarnation.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { joinAddress } from '../../transport/listen-addresses.ts';
import { transportOpener } from '../../transport/open-transport.ts';
import { genesisFile } from '../channels/channel-folders.ts';
import type { RunContext } from '../channels/channel-run.ts';
import type { ChannelConnections } from '../channels/open-channel.ts';
import { oneOfMany } from '../channels/open-storage.ts';
import { openPeerCredentials, peerFetchOf } from './peer-fetch.ts';

/** The settings at the start of the orderer, and as they are in its file now. */
export type RestSetup = { readonly atStart: OrdererConfig; readonly current: OrdererConfig };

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
  const { block, config } = readGenesisFile(genesis);
  if (config.channel !== name)
    throw new FileError(`${genesis} is block 0 of channel ${config.channel}: ${genesisRemedy}`);
  checkFoldersWritable(folder);
  if (await hasForeignFiles(diskFolder(folder)))
    await Promise.all([folder, genesis].map(makeDurable));
  const isFirstChannel = folder === atStart.home;
  const connections: ChannelConnections = {
    remoteChains: {
      addresses: ({ consenters }) => remoteAddresses(current(), consenters),
      addressesOf: (consenter) => {
        const address = apiAddress(atStart, consenter);
        return [...new Set([current().api.endpoints[consenter.id] ?? address, address])];
      },
      open: (address) => new RemoteChain(address, name, peerFetch),
    },
    signer: (own) => findSigner(atStart.key, own),
    transport: transportOpener({
      settings: () => current().transport,
      channel: name,
      isFirstChannel,
      sharedPorts,
      log,
    }),
  };
  const opened = await open(
    { ...atStart, ...(!isFirstChannel && oneOfMany), genesis },
    block,
    connections,
  );
  const dependencies = {
    ...opened,
    signForClients: atStart.api.signForClients,
    endpoints: () => current().api.endpoints,
    administration: createAdministration(
      opened.epochs,
      () => ({ ...atStart, api: current().api, transport: current().transport }),
      () => loadOrdererKeys(atStart.key, atStart.id),
      () => existsSync(atStart.counter.socket),
    ),
  };
  return { dependencies, calls: { pruneOldest: opened.pruneOldest } };
}

/** Throws a FileError if the file is missing, or holds no block 0. */
export function readGenesisFile(file: string) {
  const block = readStoredFile(file, genesisRemedy);
  try {
    return { block, ...readGenesis(fastestCrypto, block) };
  } catch (cause) {
    const { message } = cause as Error;
    throw new FileError(`${file} cannot be used (${message}): ${genesisRemedy}, as a binary file`);
  }
}

/** With TLS, an orderer expects it of the others, too: it must not send its token unencrypted. */
function apiAddress({ tls }: OrdererConfig, consenter: Consenter): string {
  return `${tls.certificateFile === undefined ? 'http' : 'https'}://${joinAddress(consenter)}`;
}

/** API addresses of the other orderers, from the settings and from the channel config. */
function remoteAddresses(config: OrdererConfig, consenters: readonly Consenter[]): string[] {
  const configured = Object.entries(config.api.endpoints).map(([id, url]) => ({
    id: Number(id),
    url,
  }));
  const fromChannel = consenters.map((member) => ({
    id: member.id,
    url: apiAddress(config, member),
  }));
  return [...configured, ...fromChannel].filter(({ id }) => id !== config.id).map(({ url }) => url);
}
