/** Decides at which orderers commands and gateways read the chain. */
import type { Client } from '../../client/client.ts';
import { rootOf } from '../../client/light/configs.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { trustedBytes } from './anchors.ts';
import {
  addMemberUrls,
  findLocalRoot,
  findRoot,
  hasEnoughUrls,
  isAccessDenied,
  surveyChain,
  warnUnconfirmed,
  widenSurvey,
} from './chain-survey.ts';
import { createClient, findDefaultGenesis, findProblem, ordererUrls } from './connection.ts';
import { urlsOf } from './responders.ts';

/** A firewall that drops the requests to the other members delays each command by this time. */
const memberTimeoutMs = 1_000;

/**
 * The given URLs, and if all of them may be those of liars, also those of the members that show a valid chain. Prints a
 * warning if these are still too few. Throws if no given URL shows a valid chain, because a liar could do that on purpose.
 */
async function findOrderers(given: readonly string[], genesis: Uint8Array, timeoutMs?: number) {
  const config = rootOf(nodeCrypto, genesis);
  const areEnough = new Set(given).size > 1 && hasEnoughUrls({ urls: given, config });
  if (areEnough || process.env['VERBATIM_ASK_MEMBERS'] === 'false') return { urls: given, config };
  const wide = await widenSurvey(await surveyChain(given, genesis), timeoutMs);
  if (wide.doubt !== undefined) warnUnconfirmed(wide.doubt);
  const urls = [...new Set([...given, ...wide.answers.map(({ source }) => source.url)])];
  return { urls, config: wide.config };
}

/** A gateway must also start while its orderer is down. Then it asks the members that block 0 names. */
export async function findGatewayOrderers(given: readonly string[], genesis: Uint8Array) {
  const { urls, config } = await findOrderers(given, genesis).catch(async () => {
    warnUnconfirmed('no orderer in VERBATIM_API has shown its config');
    const config = rootOf(nodeCrypto, genesis);
    return { urls: await addMemberUrls({ urls: given, config, answers: [] }), config };
  });
  if (urls.length === given.length) return urls;
  // A member that is silent now can later stand in for an added one. But it may be behind a firewall, so it is
  // added only if the gateway can do without it.
  const listed = config.consenters.flatMap((member) => urlsOf(member, [], config, given[0]));
  const areEnough = hasEnoughUrls({ urls, config }) && urls.every((url) => listed.includes(url));
  return areEnough ? [...new Set([...urls, ...listed])] : urls;
}

/** A client that verifies what it reads. Without a trusted block 0, it also accepts that of another network. */
export async function openClient(trusted?: Uint8Array): Promise<Client> {
  const { given, urls, genesis } = await findSources(trusted);
  return createClient(urls, genesis, { isFirstArchive: new Set(given).size === 1 });
}

async function findSources(trusted?: Uint8Array) {
  const given = ordererUrls();
  const { genesis, isTrusted } = trusted
    ? { genesis: trusted, isTrusted: true }
    : await findGenesis(given);
  // Whoever has chosen block 0 has also chosen the addresses of the members, so they get no request.
  const urls = isTrusted ? (await findOrderers(given, genesis, memberTimeoutMs)).urls : given;
  return { given, urls, genesis };
}

/** For receipts and proofs, which must be of the local network if there is one. */
export const openProvingClient = (): Promise<Client> => openClient(findDefaultGenesis());

/** Evidence verifies by itself, and is needed most when the orderers show no valid chain. */
export const openEvidenceClient = (): Promise<Client> =>
  openClient().catch(() => {
    const client = createClient(ordererUrls(), undefined);
    console.error(
      'The other orderers are not known, so only the given ones are asked for evidence.',
    );
    return client;
  });

/**
 * It uses only the given orderers, because no outdated or abandoned chain has a new envelope. It can do without any
 * block 0, because a listed writer needs no right to read.
 */
export async function openSubmittingClient(): Promise<Client> {
  const urls = ordererUrls();
  const found = await findGenesis(urls).catch((error) => {
    if (!(error instanceof AggregateError)) throw error;
  });
  return createClient(urls, found?.genesis);
}

const widerClients = new WeakMap<Client, Promise<Client | undefined>>();

/** For a submitting client: one that also asks the other members, if the given orderers are too few. */
export function findWiderClient(client: Client): Promise<Client | undefined> {
  const open = async () => {
    const { given, urls, genesis } = await findSources();
    return urls.length > given.length ? createClient(urls, genesis) : undefined;
  };
  // A listed writer may lack the right to read. Its client has then proved no block, and has said so.
  const isClosed = (error: unknown) => isAccessDenied(findProblem(error));
  const wider =
    widerClients.get(client) ??
    open().catch((error) => (isClosed(error) ? undefined : Promise.reject(error)));
  widerClients.set(client, wider);
  wider.catch(() => widerClients.delete(client));
  return wider;
}

async function findGenesis(urls: readonly string[]) {
  const { local } = findLocalRoot(urls);
  const root = await findRoot(urls).catch((error) => {
    if (local === undefined || !(error instanceof AggregateError)) throw error;
    return local;
  });
  const isTrusted = root.history === local?.history;
  if (local && !isTrusted && new Set(urls).size === 1)
    console.error(
      `${urls[0]} has another block 0 than this machine, so its answers are not proved.`,
    );
  return { genesis: trustedBytes(root), isTrusted };
}
