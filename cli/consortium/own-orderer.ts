/** Gives the installed orderer of a member its credentials and addresses, and runs it. */

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { roles } from '../../api/access/roles.ts';
import { attempt } from '../../base/attempt.ts';
import { readKeyPair } from '../../orderer/files/tls-files.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { useCredentialsOf } from '../client/credentials.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { writeDurably, writeSecret } from '../machine/durable-files.ts';
import { ownApiUrl, readFolderConfig } from '../machine/orderer-folder.ts';
import { withLock } from '../machine/processes.ts';
import { createOwnClients, orderersName, readClients, writeClients } from '../network/clients.ts';
import { fetchHeight } from '../network/health.ts';
import { caFile, channelUrl, clientsFile, orderersTokenFile } from '../network/home.ts';
import { prepareSettings, readSettingsFile, settingsFile } from '../network/orderer-settings.ts';
import { fetchChannelState } from '../network/orderers.ts';
import { type OrdererState, waitForState } from '../supervisor/orderer-state.ts';
import { apiAddressOf, type OwnPart, ownSettings, tlsFiles } from './install.ts';
import { findExitReason, startOrderer, stopOrderer } from './service.ts';

/** Creates the token and the certificate, unless they exist. Later requests of this process use them. */
export async function provideCredentials(folder: string, part: OwnPart): Promise<void> {
  const [home, config] = [dirname(folder), readFolderConfig(folder)];
  await withLock(`clients ${clientsFile(home)}`, () =>
    createOwnClients(home, { ownRoles: roles, hasOrderersToken: false }),
  );
  if (config.tls.certificateFile === tlsFiles(home).certificateFile)
    await provideCertificate(home, part, ownApiUrl(config));
  useCredentialsOf(config);
}

/** If the settings have other addresses, it stops the orderer and changes them. All other settings stay. */
export async function adoptAddresses(folder: string, part: OwnPart): Promise<void> {
  const { id, transport, api } = readSettingsFile(settingsFile(folder));
  const hasPort = String(api['listen']).endsWith(`:${apiAddressOf(part).port}`);
  if (transport.addresses?.[id] === part.addresses.transport && hasPort) return;
  const own = ownSettings(part, id);
  const write = prepareSettings([folder], (settings) => ({
    ...settings,
    ...(own.operations && { operations: own.operations }),
    api: {
      ...api,
      listen: own.api['listen'],
      ...(api.endpoints?.[id] && { endpoints: { ...api.endpoints, [id]: part.addresses.api } }),
    },
    transport: {
      ...transport,
      listen: undefined,
      ...own.transport,
      provider: transport.provider,
      addresses: { ...transport.addresses, ...own.transport.addresses },
    },
  }));
  await stopOrderer(folder);
  await write();
}

/** Removes what the orderers of an owner have shared: their token, and addresses that would override the chain's. */
export async function forgetOwner(folder: string): Promise<void> {
  const home = dirname(folder);
  if (!existsSync(orderersTokenFile(home))) return;
  await prepareSettings([folder], ({ id, api, transport, ...others }) => {
    const keepOwn = (all: Readonly<Record<string, string>> = {}) =>
      all[id] === undefined ? {} : { [id]: all[id] };
    return {
      id,
      ...others,
      api: { ...api, endpoints: keepOwn(api.endpoints) },
      transport: { ...transport, addresses: keepOwn(transport.addresses) },
    };
  })();
  await withLock(`clients ${clientsFile(home)}`, async () => {
    const entries = readClients(clientsFile(home));
    entries.delete(orderersName);
    await writeClients(clientsFile(home), entries);
  });
  await rm(orderersTokenFile(home));
  console.error(
    'Other orderers may have seen the tokens of earlier clients. `verbatim network clients add --replace` renews one.',
  );
}

/** Resolves when the orderer responds. One that another program runs, as in a container, is not started again. */
export async function runOrderer(folder: string, isService: boolean): Promise<OrdererConfig> {
  const config = readFolderConfig(folder);
  if (isService || (await fetchHeight(ownApiUrl(config))) === undefined)
    await startOrderer(folder, isService);
  await waitForState(config.id, () => fetchOwnState(config), {
    name: 'listening',
    isReached: ({ height }) => height !== undefined,
  });
  return config;
}

/** `channel`: undefined for the first one. */
export async function fetchOwnState(
  config: OrdererConfig,
  channel?: string,
): Promise<OrdererState> {
  const state = await fetchChannelState(channelUrl(ownApiUrl(config), channel), config.id);
  const why = state.height === undefined ? findExitReason(config.home) : undefined;
  return why === undefined ? state : { state: 'stopped', why };
}

/**
 * Gives a member's API a certificate from a CA of its own. Only that member's clients need to trust it. Keeps a
 * certificate that names the hosts of the card and of `ownUrl`, also one that the operator has put there, unless it was
 * made while the clock was ahead.
 */
export async function provideCertificate(
  home: string,
  card: OwnPart,
  ownUrl: string,
): Promise<void> {
  const needed = [apiAddressOf(card).host, withoutBrackets(new URL(ownUrl).hostname)];
  const { certificateFile, keyFile } = tlsFiles(home);
  const caKeyFile = join(dirname(keyFile), 'ca.key');
  const isPremature = (file: string): boolean =>
    Date.parse(attempt(() => new X509Certificate(readFileSync(file)).validFrom) ?? '') > Date.now();
  const found = attempt(() => readKeyPair(certificateFile, keyFile).parsed);
  const hasHosts = needed.every((host) =>
    isIP(host) === 0 ? found?.checkHost(host) : found?.checkIP(host),
  );
  if (hasHosts && !(isPremature(certificateFile) && existsSync(caKeyFile))) return;
  // Otherwise the command could not be repeated after it has removed the key of the CA.
  if (hasHosts) await rm(certificateFile);
  const { createAuthority, issueCertificate } = await import('../fabric/certificate.ts');
  if (isPremature(caFile(home))) {
    await rm(caKeyFile, { force: true });
    console.error(
      `${caFile(home)} was made while the clock was ahead, and is replaced. Give the new one to the clients that have it.`,
    );
  }
  // The key is written last, so an interrupted command leaves no key without its certificate.
  if (![caKeyFile, caFile(home)].every(existsSync)) {
    const created = await createAuthority({ commonName: `Verbatim CA of ${card.name}` });
    await writeDurably(caFile(home), created.certificate);
    await writeSecret(caKeyFile, created.privateKey);
  }
  const authority = {
    certificate: readFileSync(caFile(home), 'utf8'),
    privateKey: readFileSync(caKeyFile, 'utf8'),
  };
  const hosts = [...new Set([...needed, 'localhost', '127.0.0.1', '::1'])];
  const pair = await issueCertificate(authority, { commonName: card.name }, { kind: 'tls', hosts });
  await writeSecret(keyFile, pair.privateKey);
  await writeDurably(certificateFile, pair.certificate);
}
