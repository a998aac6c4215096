/** The commands of a consortium's restart, with the files, keys and anchors of this machine. */

import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { configsUpTo, descendsFrom, type VerifiedConfig } from '../../client/light/configs.ts';
import { withOwnParts } from '../../ledger/consortium/agreed-part.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { findSigner, loadOrdererKeys } from '../../orderer/files/identity.ts';
import { Contact, thisMachine } from '../../orderer/restart/operator/contact.ts';
import {
  findOwnAnchor,
  genesisOf,
  readAnchorFile,
  rootFiles,
  saveOwnAnchor,
  trustedBytes,
} from '../client/anchors.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { findInstalledConfig, ownApiUrl } from '../machine/orderer-folder.ts';
import { findOwnCard } from '../network/card-file.ts';
import { listChannels } from '../network/channels.ts';
import { channelUrl, networkHome } from '../network/home.ts';
import { memberLine } from '../restart/rest-line.ts';
import { toAcceptedLosses } from '../restart/risks.ts';
import { restartRecordOf } from '../restart/signed-restart.ts';
import { enumerate } from '../terminal/output.ts';
import { type ApproveFlags, checkOwnCards, confirmSigning } from './approve.ts';
import { type Chain, followChains, refusal } from './chains.ts';
import { formatProposal, type Proposal, writeProposal } from './proposal-file.ts';
import { signRestart } from './restart-member.ts';
import { completeBlock } from './restart-parts.ts';
import { type LossNotes, type Survivor, storeBlock, surveyChannels } from './restart-survivor.ts';
import {
  cardsIn,
  describeTerms,
  describeUnconfirmed,
  draftRestart,
  nameOrderers,
  type RestartTerms,
  readRestart,
} from './restart-terms.ts';
import { takeTurn } from './restart-turn.ts';
import { requireUsableCards } from './review.ts';
import { openSigner } from './signer.ts';
import { askConsent } from './wording.ts';

type RestartFlags = ApproveFlags & {
  readonly without?: readonly number[] | undefined;
  readonly acceptLoss?: true | readonly number[] | undefined;
  readonly dryRun?: boolean | undefined;
};

const nextTurn =
  'Next, each member whose orderer is left runs `verbatim consortium restart` with this file.';

function openLossNotes(home: string, config: VerifiedConfig): LossNotes {
  const { hash } = configsUpTo(config).findLast(
    ({ isRestart, block }) => isRestart || block === 0,
  )!;
  const file = join(home, `accepted-losses.${toHex(hash).slice(0, 16)}.txt`);
  return {
    read: () => (existsSync(file) ? readFileSync(file, 'utf8') : ''),
    write: (text) => writeDurably(file, text),
    forget: () => rm(file, { force: true }),
  };
}

const noAnchor = (channel: string) =>
  new Failure(
    'configuration',
    `${networkHome()} has no trust anchor of ${channel}. Name one that you trust with --anchor.`,
  );

function openSurvivor(firstChannel: string, flags: RestartFlags): Survivor {
  const installed = findInstalledConfig(networkHome());
  if (installed === undefined)
    throw new Failure(
      'configuration',
      `${networkHome()} has no orderer. Run this on the server of a member whose orderer is left.`,
    );
  const { id: own, key, api } = installed;
  const keys = loadOrdererKeys(key, own).filter((each): each is Signer => !(each instanceof Error));
  return {
    ...thisMachine,
    own,
    without: flags.without ?? [],
    acceptedLosses: toAcceptedLosses(flags.acceptLoss),
    contactsIn({ channel, consenters }, except) {
      const at = (url: string) => channelUrl(url, channel === firstChannel ? undefined : channel);
      const others = consenters
        .filter(({ id }) => id !== own && !except.includes(id))
        .flatMap(({ id, addresses }) => [api.endpoints[id] ?? [], addresses?.api ?? []].flat());
      return [
        new Contact(memberLine(at(ownApiUrl(installed)), 'steps'), thisMachine, keys),
        ...[...new Set(others)].map(
          (url) => new Contact(memberLine(at(url), 'questions'), thisMachine, []),
        ),
      ];
    },
    signerIn: ({ consenters }) => findSigner(key, consenters.find(({ id }) => id === own)!)!,
    recordOf: restartRecordOf('orderer'),
    lossNotesOf: (config) => openLossNotes(networkHome(), config),
    print: console.error,
    confirm: () => askConsent('Go on?', flags.yes, 'The chain restart has not gone on'),
  };
}

export async function proposeRestart(cards: readonly Card[], validMs: number, flags: RestartFlags) {
  const given = (flags.anchor ?? []).map((file) => readAnchorFile(file));
  const findRoot = (name: string | undefined) => {
    const root = given.find(({ channel }) => channel === (name ?? channel)) ?? findOwnAnchor(name);
    if (root === undefined) throw noAnchor(name ?? 'a network');
    return root;
  };
  const first = findRoot(undefined);
  const survivor = openSurvivor(first.channel, flags);
  const listed = await listChannels(ownApiUrl(findInstalledConfig(networkHome())!)).catch(() => []);
  const joined = listed.map(({ name }) => name).filter((name) => name !== first.channel);
  const { configs, stopped } = await surveyChannels(survivor, first, findRoot, cards, joined);
  const proposal = draftRestart(configs, stopped, cards, Date.now() + validMs);
  const terms = readTrusted(proposal, flags);
  for (const { config } of stopped) {
    const own = cardsIn(config, cards);
    requireUsableCards(own, { ...config, ...withOwnParts(config, own) }, config);
  }
  process.stdout.write(formatProposal(proposal));
  console.error([...describeTerms(terms), describeUnconfirmed(terms) ?? nextTurn].join('\n'));
}

function readTrusted(proposal: Proposal, { anchor }: RestartFlags): RestartTerms {
  const terms = readRestart(nodeCrypto, proposal, followChains(proposal, anchor));
  const unknown = terms.stopped.find(({ root }) => root === undefined);
  if (unknown !== undefined) throw noAnchor(unknown.config.channel);
  return terms;
}

/** `verbatim consortium restart`. */
export async function runRestart(proposal: Proposal, file: string, flags: RestartFlags) {
  const terms = readTrusted(proposal, flags);
  const { config } = terms.chains[0]!;
  const turn = await takeTurn(terms, openSurvivor(config.channel, flags), flags.dryRun);
  if (typeof turn === 'string') return console.log(turn);
  await writeProposal(file, turn.terms.proposal);
  console.log(
    turn.awaited.length > 0
      ? `Your orderer has stopped. Pass ${file} on to ${nameOrderers(config, turn.awaited)}, for \`verbatim consortium restart\`. It goes round until it is ready.`
      : `${file} is ready. Next, ${config.faultModel.quorum} members sign it with \`verbatim consortium approve\`.`,
  );
}

/** A new server installs all chains of the file on its member's word, also those that have not stopped. */
function requireAnchorsOfMembers({ chains, cards }: RestartTerms): void {
  for (const { root, config } of chains) {
    if (root === undefined) throw noAnchor(config.channel);
    // The restart leaves out a channel that still has its owner. Without cards, no server installs it either.
    if (config.consortium === undefined && cards.length === 0) continue;
    if (root.consortium === undefined)
      throw new Failure(
        'configuration',
        `Nothing was signed: the former owner could have made up the configs of ${config.channel}. Name a trust anchor of each channel from after the conversion with --anchor.`,
      );
  }
}

export async function approveRestart(proposal: Proposal, file: string, flags: RestartFlags) {
  const [terms, signer] = [readTrusted(proposal, flags), openSigner(flags)];
  requireAnchorsOfMembers(terms);
  const notes = checkOwnCards(terms.cards, signer.publicKeyPem, flags.card);
  const signed = await signRestart(terms, {
    signer,
    without: flags.without ?? [],
    clock: Date.now,
    recordOf: restartRecordOf('member'),
    confirm: (lines, name) => confirmSigning([...lines, ...notes], name, flags.yes),
  });
  await writeProposal(file, signed.proposal);
  console.log(`${file} has your approval. ${describeUnconfirmed(signed) ?? describeNext(signed)}`);
}

function describeNext(terms: RestartTerms): string {
  if (terms.proposal.parts.length === 0) return nextTurn;
  try {
    for (const chain of terms.stopped) completeBlock(terms, chain);
    return 'That is enough. Next, each member whose orderer is left runs `verbatim consortium apply` with it.';
  } catch (error) {
    return (error as Error).message;
  }
}

/** The config of the restart block, and the newest one that this machine knows to follow it. */
function restartedIn(terms: RestartTerms, chain: Chain) {
  const config = completeBlock(terms, chain);
  const newest = descendsFrom(config, chain.config) ? config : chain.config;
  if (descendsFrom(newest, config)) return { config, newest };
  throw refusal(`its restart block is not in the chain of your trust anchor of ${config.channel}`);
}

/** An orderer does not start if its ledger contradicts the anchor with which it was installed. */
async function replaceAbandonedRoots(config: VerifiedConfig): Promise<void> {
  for (const file of rootFiles(config.channel, networkHome())) {
    const root = readAnchorFile(file);
    const hasParted = !descendsFrom(config, root) && !descendsFrom(root, config);
    if (hasParted && descendsFrom(config, genesisOf(root)))
      await writeDurably(file, trustedBytes(config));
  }
}

export async function applyRestart(proposal: Proposal, flags: RestartFlags): Promise<void> {
  const terms = readTrusted(proposal, flags);
  const survivor = openSurvivor(terms.chains[0]!.config.channel, flags);
  const restarted = terms.stopped.map((base) => ({ base, ...restartedIn(terms, base) }));
  for (const { base, config, newest } of restarted) {
    await replaceAbandonedRoots(config);
    await storeBlock(base, config, survivor);
    await saveOwnAnchor(newest);
    console.log(`The channel ${config.channel} continues with block ${config.block}.`);
  }
  const lost = enumerate(terms.cards.map(({ name }) => name));
  if (lost)
    console.log(`Next, run \`verbatim consortium join\` with this file on the server of ${lost}.`);
  console.log('When the network orders, take a backup, and hand out `verbatim get anchor`.');
}

/**
 * The anchors of a new orderer, beginning with the first channel. Its machine may have none yet, but its member has
 * approved the terms, and these name the chains.
 */
export function restartedConfigs(
  proposal: Proposal,
  anchorFiles?: readonly string[],
): VerifiedConfig[] {
  const terms = readRestart(nodeCrypto, proposal, followChains(proposal, anchorFiles));
  const own = findOwnCard();
  if (!terms.cards.some(({ bytes }) => own && equalBytes(bytes, own.bytes)))
    throw refusal(
      `it lacks the card in ${networkHome()}. An orderer that is left needs \`verbatim consortium apply\``,
    );
  return terms.chains.map((chain) =>
    terms.stopped.some(({ shown }) => shown === chain.shown)
      ? restartedIn(terms, chain).config
      : chain.config,
  );
}
