/**
 * What a member approves alone: a change of the key, the addresses or the machine of its orderer, and a pass that lets
 * a new machine or an application read.
 */

import { existsSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { formatPass } from '../../client/pass.ts';
import { type Addresses, hostAndPort, isSamePlace } from '../../ledger/config/addresses.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import { approvalBytes } from '../../ledger/consortium/approvals.ts';
import { type Card, signCard } from '../../ledger/consortium/card.ts';
import { describeKey } from '../../ledger/consortium/describe-change.ts';
import { ownChangeOf, passBase } from '../../ledger/consortium/terms.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeAnchor, type VerifiedConfig } from '../../ledger/verify/anchor.ts';
import { packProposal } from '../../orderer/files/introduction.ts';
import { findOwnAnchor, readAnchorFile } from '../client/anchors.ts';
import { otherUrls } from '../client/connection.ts';
import { useOrdererKey } from '../client/credentials.ts';
import { listOrdererFolders, ownApiUrl, readFolderConfig } from '../machine/orderer-folder.ts';
import { findOwnCard } from '../network/card-file.ts';
import { requireSameClock } from '../network/health.ts';
import { nextKeyFile, ordererKeyFile } from '../network/home.ts';
import { dayMs, draftChange, fetchConfigs } from './draft.ts';
import { addressesAt, newOrdererFolder, provideCard } from './install.ts';
import { explainDenial, isListedIn, type Listing } from './join.ts';
import type { Proposal } from './proposal-file.ts';
import { readTerms, requireUsable, reviewProposal, verifyChains } from './review.ts';
import type { MemberSigner } from './signer.ts';

export type OwnChange = {
  /** Default: the name on the card of this machine. */
  readonly name?: string | undefined;
  readonly anchor?: readonly string[] | undefined;
  readonly hasNewKey?: boolean;
  /** Without it, the addresses stay. Ports that are not given stay, too. */
  readonly host?: string;
  readonly apiPort?: number | undefined;
  readonly transportPort?: number | undefined;
};

const passValidMs = 10 * 60_000;

/**
 * Makes the keys and the card, and returns the proposal for `joinNetwork`. Without a signer, it is not approved yet.
 * It leaves out the channels that an interrupted command has changed, because a member gets only few own changes.
 */
export async function proposeOwnChange(
  home: string,
  change: OwnChange,
  signer: MemberSigner | undefined,
): Promise<Proposal | Listing> {
  const anchors = (change.anchor ?? []).map((file) => readAnchorFile(file));
  const root = anchors[0] ?? findOwnAnchor(undefined, home);
  const name = change.name ?? findOwnCard(home)?.name;
  if (root === undefined || name === undefined)
    throw new Failure(
      'usage',
      `${home} has no orderer of a member. On a new machine, use \`verbatim consortium move <member> --anchor <file>\`. An owner uses \`verbatim network\`.`,
    );
  const [folder = newOrdererFolder(home)] = listOrdererFolders(home);
  // An interrupted change may have listed the next key in some channels. A lost key is replaced in its own file.
  const usesNextKey =
    existsSync(ordererKeyFile(folder)) && (change.hasNewKey || existsSync(nextKeyFile(folder)));
  const keyFile = usesNextKey ? nextKeyFile(folder) : ordererKeyFile(folder);
  const makeCard = (config: NextConfig): Promise<Card> => {
    const { key, addresses } = findMember(config, name);
    const content = { name, memberKey: signer?.publicKeyPem ?? key, hasClient: true };
    return provideCard(home, { ...content, addresses: moved(addresses, change), keyFile });
  };

  let configs = anchors;
  if (isListedIn(root, folder)) {
    // The own orderer may be down, such as after the machine has got another address.
    const own = readFolderConfig(folder);
    const others = Object.values(otherUrls(root, own.id));
    configs = await fetchConfigs(undefined, [ownApiUrl(own), ...others]);
  } else if (signer !== undefined) {
    configs = await fetchWithPass(root, await makeCard(root), keyFile, signer);
  } else requireAllAnchors(root, anchors);

  const { key, orderer } = findMember(configs[0]!, name);
  // After an interrupted change, a further channel may not list the orderer yet, or list it in another way.
  const listing = configs.filter(({ consenters }) => consenters.some(({ id }) => id === orderer));
  const differing = listing.find((config) => findMember(config, name).key !== key);
  if (differing !== undefined)
    throw new Failure(
      'rejected',
      `Nothing was changed: the channel ${differing.channel} has another key of ${name}. Finish that change first, with \`verbatim consortium propose key\`.`,
    );
  if (signer && signer.publicKeyPem !== key)
    throw new Failure(
      'rejected',
      `Nothing was changed: the signing key ${describeKey(signer.publicKeyPem)} is not that of ${name}, which is ${describeKey(key)}. If the members have replaced it, name the new one with --key.`,
    );
  const card = await makeCard(configs[0]!);
  const lacking = listing.filter((config) => !hasOwnPart(config, card));
  const parts = lacking.map((config) => ownChangeOf(config, card));
  const proposal = draftChange(configs, parts);
  if (parts.length === 0)
    return { kind: 'listing', configs: verifyChains(proposal, change.anchor) };
  // This verifies the configs from the anchors, before anything is signed for them.
  const { lines } = requireUsable(reviewProposal(proposal, change.anchor));
  if (signer !== undefined) return approve(proposal, signer);
  console.error(lines.join('\n'));
  return proposal;
}

function hasOwnPart(config: NextConfig, { ordererKey, clientKey, addresses }: Card): boolean {
  return config.consenters.some(
    (each) =>
      each.identity === ordererKey &&
      each.clientKey === clientKey &&
      isSamePlace(each.addresses, addresses),
  );
}

function findMember({ consortium, consenters, channel }: NextConfig, name: string) {
  const member = consortium?.members.find((each) => each.name === name);
  const addresses = consenters.find(({ id }) => id === member?.orderer)?.addresses;
  if (member && addresses) return { ...member, addresses };
  const why = consortium
    ? `no member ${JSON.stringify(name)}`
    : 'an owner, who changes its orderers. If its conversion was interrupted, finish that first, with `verbatim consortium propose members`';
  throw new Failure('rejected', `Nothing was changed: the channel ${channel} has ${why}.`);
}

function moved(addresses: Addresses, { host, apiPort, transportPort }: OwnChange): Addresses {
  if (host === undefined) return addresses;
  return addressesAt(host, {
    apiPort: apiPort ?? hostAndPort(addresses.api).port,
    transportPort: transportPort ?? hostAndPort(addresses.transport).port,
    tls: addresses.api.startsWith('https:'),
  });
}

async function approve(proposal: Proposal, signer: MemberSigner): Promise<Proposal> {
  const signature = await signer.sign(approvalBytes(readTerms(proposal)));
  return { ...proposal, approvals: [{ key: signer.publicKeyPem, signature }] };
}

/** Lets the key of this card read all channels. */
function signPass(config: NextConfig, card: Card, validMs: number, signer: MemberSigner) {
  const part = { channel: config.channel, base: passBase, kind: 'own', card } as const;
  return approve(draftChange([], [part], validMs), signer);
}

/** The orderers do not know the key of a new machine. The member's signature lets it read the configs. */
async function fetchWithPass(root: NextConfig, card: Card, keyFile: string, signer: MemberSigner) {
  const proposal = await signPass(root, card, passValidMs, signer);
  const urls = otherUrls(root, findMember(root, card.name).orderer);
  useOrdererKey(keyFile, card.addresses.api, { urls, proposal });
  await requireSameClock(Object.values(urls), root);
  return fetchConfigs(undefined, Object.values(urls)).catch(
    explainDenial(`the signing key is not that of a member ${card.name}`),
  );
}

function requireAllAnchors(root: NextConfig, anchors: readonly VerifiedConfig[]): void {
  const names = [root.channel, ...(root.consortium?.channels ?? []).map(({ name }) => name)];
  const missing = names.find((name) => !anchors.some(({ channel }) => channel === name));
  if (missing === undefined) return;
  throw new Failure(
    'usage',
    `Without the member's key, this machine cannot read the chain. Give --anchor with a new trust anchor of each channel, also of ${missing}.`,
  );
}

/** Makes the pass of an application. To the orderers, it is like that of a member's new machine. */
export async function printPass(config: VerifiedConfig, days: number, signer: MemberSigner) {
  const { consortium, consenters, channel } = config;
  const member = consortium?.members.find(({ key }) => key === signer.publicKeyPem);
  const addresses = consenters.find(({ id }) => id === member?.orderer)?.addresses;
  if (member === undefined || addresses === undefined) {
    const why = consortium ? 'no member with this key' : 'an owner, whose applications use tokens';
    throw new Failure('rejected', `No pass was made: the channel ${channel} has ${why}.`);
  }
  const { signer: holder, privateKeyPem: privateKey } = generateSigner('ed25519');
  const card = signCard(
    { name: member.name, memberKey: member.key, addresses },
    holder,
    nodeCrypto,
  );
  const expires = new Date(Date.now() + days * dayMs).toISOString();
  const signed = packProposal(await signPass(config, card, days * dayMs, signer));
  const anchor = encodeAnchor(config);
  process.stdout.write(formatPass({ member: member.name, expires, privateKey, signed, anchor }));
  console.error(
    `Whoever has this pass of ${member.name} can read all channels at all members until ${expires}. Keep it secret, like a token.`,
  );
}
