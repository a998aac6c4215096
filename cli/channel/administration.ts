/** Finds the orderers that a command of the administrator changes, and what they report. */
import { existsSync } from 'node:fs';
import type { InstallationJson } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { VerifiedConfig } from '../../ledger/verify/anchor.ts';
import { confirmChain, type SurveyOptions } from '../client/chain-survey.ts';
import { channelInUrls, networkUrls } from '../client/connection.ts';
import { fetchInstallations } from '../client/installations.ts';
import { findResponders, type Responder, urlsOf } from '../client/responders.ts';
import { withLock } from '../machine/processes.ts';
import { fetchHeight } from '../network/health.ts';
import {
  apiUrl,
  channelUrls,
  findNetwork,
  keyFile,
  type Network,
  networkHome,
  openNetwork,
  ownCardFile,
} from '../network/home.ts';
import { supervise } from '../network/orderers.ts';

export type Administration = {
  /** The base URLs of a channel at its orderers. */
  readonly urls: readonly string[];
  /** The file with the administrator's key. */
  readonly adminKey: string;
  readonly home: string;
  /** Defined if the commands of this machine run the orderers. `urls` are those of the running ones. */
  readonly local: Network | undefined;
};

/** A network as its orderers report it at the beginning of a command. `urls`: of those that respond. */
export type Survey = Administration & {
  /** The config of the first channel. The responders are members of that channel. */
  readonly config: ChannelConfig;
  readonly responders: readonly Responder[];
  readonly installations: readonly InstallationJson[];
};

/** Runs one change at a time, because each is based on the config that the previous one created. */
export function administer<T>(
  key: string | undefined,
  change: (administration: Administration) => Promise<T>,
): Promise<T> {
  return withLock(`change ${networkHome()}`, async () => change(await openAdministration(key)));
}

/** The same, for a change that begins with a survey. */
export const changeNetwork = <T>(key: string | undefined, change: (survey: Survey) => Promise<T>) =>
  administer(key, async (administration) => change(await surveyNetwork(administration)));

export async function openAdministration(key?: string): Promise<Administration> {
  const home = networkHome();
  const adminKey = key ?? keyFile(home, 'admin');
  const remote = await findRemoteUrls();
  if (remote !== undefined) return { urls: remote, adminKey, home, local: undefined };
  const local = openNetwork(home);
  const urls = local.orderers.filter(supervise(local).isRunning).map((id) => apiUrl(local, id));
  return { urls, adminKey, home, local };
}

/**
 * The orderers in `$VERBATIM_API`, or those of a network on several machines. Undefined if the
 * commands of this machine have started them: they are changed together with their folders and
 * processes.
 */
export async function findRemoteUrls(): Promise<string[] | undefined> {
  const network = findNetwork();
  if (network === undefined && existsSync(ownCardFile(networkHome()))) return networkUrls();
  if (!process.env['VERBATIM_API'] && network?.hosts === undefined) return undefined;
  const urls = networkUrls();
  const withAddress = (url: string): string => url.replace('//localhost', '//127.0.0.1');
  const localUrls = network?.orderers.map((id) => withAddress(apiUrl(network, id))) ?? [];
  const isLocal = urls.every((url) => localUrls.includes(withAddress(url)));
  if (network === undefined || network.hosts !== undefined || !isLocal) return urls;
  if (network.orderers.some((id) => supervise(network).isRunning(id))) return undefined;
  // No command has started them here, but a service may have, or the ports may be tunnels to other machines.
  const heights = await Promise.all(urls.map(fetchHeight));
  return heights.some((height) => height !== undefined) ? urls : undefined;
}

/** `name`: undefined for the first channel. Throws a Failure if no orderer is running. */
export function accessTo(administration: Administration, name: string | undefined): Administration {
  const { urls, home } = administration;
  if (urls.length > 0)
    return {
      ...administration,
      urls: channelUrls(urls, name, channelInUrls() ?? findNetwork(home)?.channel),
    };
  throw new Failure(
    'unreachable',
    `No orderer of the network in ${home} is running on this machine. Start them with \`verbatim network up\`. If they run on other machines, set VERBATIM_API to the URL of one of them.`,
  );
}

/** The config in force. Throws like `confirmChain`. */
export async function fetchConfig(
  urls: readonly string[],
  options?: SurveyOptions,
): Promise<VerifiedConfig> {
  return (await confirmChain(urls, options)).config;
}

/** The config in force, and those of its members that respond. */
export async function fetchMembers(urls: readonly string[], options?: SurveyOptions) {
  const config = await fetchConfig(urls, options);
  return { config, responders: await findResponders(urls, config) };
}

export async function surveyNetwork(
  given?: Administration,
  options?: SurveyOptions,
): Promise<Survey> {
  const administration = given ?? (await openAdministration());
  const { urls } = accessTo(administration, undefined);
  const survey = await surveyUnder({ ...administration, urls }, await fetchConfig(urls, options));
  const { responders } = survey;
  return responders.length > 0 ? { ...survey, urls: responders.map(({ url }) => url) } : survey;
}

/** The survey under a given config, which in a chain restart only a single survivor may have. */
export async function surveyUnder(access: Administration, config: ChannelConfig): Promise<Survey> {
  const responders = await findResponders(access.urls, config);
  return { ...access, config, responders, installations: await fetchInstallations(responders) };
}

/** API URLs of the members, as the running orderers know them. */
export function findEndpoints({ config, responders }: Survey): Readonly<Record<string, string>> {
  const entries = config.consenters.map((member) => [
    member.id,
    urlsOf(member, responders, config)[0],
  ]);
  return Object.fromEntries(entries.filter(([, url]) => url !== undefined));
}

export function findConsenter<Entry extends { readonly id: number }>(
  { consenters }: { readonly consenters: readonly Entry[] },
  id: number,
): Entry {
  const consenter = consenters.find((member) => member.id === id);
  if (consenter !== undefined) return consenter;
  const ids = consenters.map((member) => member.id).join(', ');
  throw new Failure('usage', `Orderer ${id} is not in the channel. Its orderers: ${ids}.`);
}
