/** Decides at which orderers commands and gateways read the chain, and opens their clients. */
import { Client } from '../../client/client.ts';
import { rootOf, type VerifiedConfig } from '../../client/light/configs.ts';
import { isAccessDenied } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Evidence } from '../../ledger/verify/evidence.ts';
import { printRestart } from '../terminal/output.ts';
import { trustedBytes } from './anchors.ts';
import {
  addMemberUrls,
  describeShortage,
  hasEnoughUrls,
  surveyGiven,
  widenSurvey,
} from './chain-survey.ts';
import {
  asksMembers,
  findMemberUrls,
  findProblem,
  ordererUrls,
  unconfirmedFailure,
} from './connection.ts';
import { urlsOf } from './responders.ts';
import {
  fetchWithinChain,
  findLocalRoot,
  refuseOtherChain,
  refuseOtherNetwork,
} from './trusted-root.ts';

/** A firewall that drops the requests to the other members delays each command by this time. */
const memberTimeoutMs = 1_000;

/** The client fails at once if no orderer is running, but waits for orderers that restart later. */
export function createClient(
  urls: readonly string[],
  root: VerifiedConfig | undefined,
  { isFirstArchive = false } = {},
): Client {
  return new Client({
    orderers: urls,
    isFirstArchive,
    firstRetryMs: 0,
    onRestart: printRestart,
    ...(root && {
      trust: { crypto: nodeCrypto, genesis: trustedBytes(root) },
      fetch: fetchWithinChain(root),
    }),
  });
}

/** `shortage`: why these orderers may all be liars. */
type Orderers = {
  readonly urls: readonly string[];
  readonly config: VerifiedConfig;
  readonly shortage?: string | undefined;
};

/**
 * The given URLs, and if all of them may be those of liars, also those of the members that show a valid chain. Throws if no
 * given URL shows a valid chain, because a liar could do that on purpose.
 */
async function findOrderers(
  given: readonly string[],
  root: VerifiedConfig,
  timeoutMs?: number,
): Promise<Orderers> {
  const areEnough = new Set(given).size > 1 && hasEnoughUrls({ urls: given, config: root });
  if (areEnough || !asksMembers()) return { urls: await updateUrls(given, root), config: root };
  const first = await surveyGiven(given, trustedBytes(root));
  const wide = await widenSurvey(first, timeoutMs);
  const urls = [...new Set([...given, ...wide.answers.map(({ source }) => source.url)])];
  const shortage = hasEnoughUrls(first) ? undefined : describeShortage(wide);
  return { urls, config: wide.config, shortage };
}

/** The addresses in the anchor of a member's server may have changed since. */
async function updateUrls(given: readonly string[], root: VerifiedConfig) {
  if (findMemberUrls(root) === undefined) return given;
  return (await surveyGiven(given, trustedBytes(root)).catch(() => undefined))?.urls ?? given;
}

/** A gateway must also start while its orderers are down. It then gets the addresses in the config, and waits for them. */
export async function findGatewayOrderers(
  given: readonly string[],
  genesis: Uint8Array,
): Promise<readonly string[]> {
  const root = rootOf(nodeCrypto, genesis);
  await refuseOtherChain(given, root);
  const { urls, config, shortage } = await findOrderers(given, root).catch(async () => ({
    urls: await addMemberUrls({ urls: given, config: root, answers: [] }),
    config: root,
    shortage: 'no orderer in VERBATIM_API has shown its config',
  }));
  if (shortage === undefined && (urls.length === given.length || findMemberUrls(root))) return urls;
  // A member that is silent now can later stand in for an added one. But it may be behind a firewall, so it is
  // added only if the gateway can do without it, or has too few anyway.
  const listed = config.consenters.flatMap((member) => urlsOf(member, [], config, given[0]));
  const areListed = urls.every((url) => listed.includes(url));
  if (hasEnoughUrls({ urls, config }) && !areListed) return urls;
  const all = [...new Set([...urls, ...listed])];
  if (shortage === undefined) return all;
  if (!hasEnoughUrls({ urls: all, config })) throw unconfirmedFailure(shortage);
  console.error(`The orderers at ${all.join(', ')} must confirm the chain: ${shortage}.`);
  return all;
}

/** Undefined if this machine has none. The client then keeps to the block 0 on which enough orderers agree. */
async function chooseRoot(urls: readonly string[], trusted?: Uint8Array) {
  const root = trusted ? rootOf(nodeCrypto, trusted) : findLocalRoot(urls);
  await (root ? refuseOtherChain(urls, root) : refuseOtherNetwork(urls));
  return root;
}

/** Throws unless they are enough to include a correct one. */
async function findWitnesses(given: readonly string[], root: VerifiedConfig | undefined) {
  // Whoever chooses block 0 also chooses the addresses of the members, so they get no request.
  if (root === undefined) return given;
  const { urls, shortage } = await findOrderers(given, root, memberTimeoutMs);
  if (shortage !== undefined) throw unconfirmedFailure(shortage);
  return urls;
}

/** A client that verifies what it reads. `trusted`: by default the block 0 of this machine. */
export async function openClient(trusted?: Uint8Array, given = ordererUrls()): Promise<Client> {
  const root = await chooseRoot(given, trusted);
  const urls = await findWitnesses(given, root);
  return createClient(urls, root, { isFirstArchive: new Set(given).size === 1 });
}

/** Evidence verifies by itself, and is needed most when the orderers show no valid chain. That there is none needs witnesses. */
export async function readEvidence(): Promise<Evidence[]> {
  const given = ordererUrls();
  const root = await chooseRoot(given);
  const readAt = (urls: readonly string[]) => createClient(urls, root).evidence();
  return findWitnesses(given, root).then(readAt, async (error) => {
    const found = await readAt(given);
    if (found.length === 0) throw error;
    return found;
  });
}

/** It uses only the given orderers, because no outdated or abandoned chain has a new envelope. */
export async function openSubmittingClient(): Promise<Client> {
  const given = ordererUrls();
  const root = await chooseRoot(given);
  return createClient(root ? await updateUrls(given, root) : given, root);
}

const widerClients = new WeakMap<Client, Promise<Client | undefined>>();

/** For a submitting client: one that also asks the other members, if the given orderers are too few. */
export function findWiderClient(client: Client): Promise<Client | undefined> {
  const open = async () => {
    const given = ordererUrls();
    const root = await chooseRoot(given);
    const urls = await findWitnesses(given, root);
    return urls.length > given.length ? createClient(urls, root) : undefined;
  };
  // A listed writer may lack the right to read, and then finds no further orderer.
  const isClosed = (error: unknown) => isAccessDenied(findProblem(error));
  const wider =
    widerClients.get(client) ??
    open().catch((error) => (isClosed(error) ? undefined : Promise.reject(error)));
  widerClients.set(client, wider);
  wider.catch(() => widerClients.delete(client));
  return wider;
}
