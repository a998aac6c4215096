/** The roots of trust that this machine keeps for its commands. */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { armoredBytesMax, hasArmor } from '../../base/armor.ts';
import { attempt, messageOf } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { replaceFile, withEnding } from '../../base/io/durable-write.ts';
import { toHex } from '../../base/text.ts';
import {
  configsUpTo,
  descendsFrom,
  rootOf,
  type VerifiedConfig,
} from '../../client/light/configs.ts';
import type { Survey } from '../../client/light/survey.ts';
import { countOrderers } from '../../client/light/witnesses.ts';
import { parsePass, passBytesMax } from '../../client/pass.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  anchorBytesMax,
  encodeAnchor,
  hasFormerKey,
  isMeantAsAnchor,
} from '../../ledger/verify/anchor.ts';
import { FileError, readBoundedFile } from '../../orderer/files/stored-file.ts';
import { findInstalledConfig } from '../machine/orderer-folder.ts';
import { channelFile, genesisFile, networkHome } from '../network/home.ts';
import { readRenewable } from './renewed-files.ts';

export const ownAnchorFile = (home: string, channel: string): string =>
  withEnding(`${join(home, 'anchors')}/${encodeURIComponent(channel)}`, '.anchor');

/** The files from which this command has read a root of trust. */
export const trustedFiles = new Set<string>();

export const genesisOf = (config: VerifiedConfig): VerifiedConfig => configsUpTo(config)[0]!;

/** The hash of block 0 in hex, by which orderers and files name a chain. */
export const genesisHashOf = (config: VerifiedConfig): string => toHex(genesisOf(config).hash);

/** Reads an anchor or a block 0. `remedy`: what replaces the file if it is missing. */
export function readAnchorFile(file: string, remedy?: string): VerifiedConfig {
  const bytes = readBoundedFile(file, armoredBytesMax(anchorBytesMax), remedy);
  trustedFiles.add(file);
  try {
    return rootOf(nodeCrypto, bytes);
  } catch (error) {
    const why = (error as Error).message;
    if (['ANCHOR', 'PROPOSAL', 'CARD'].some((label) => hasArmor(bytes, label)))
      throw new Failure('configuration', `${file} cannot be used: ${why}.`);
    throw new Failure(
      'configuration',
      `${file} is not a block 0 in stored form, nor a trust anchor (${why}). Copy it again, as a binary file.`,
    );
  }
}

/** True if the file has an anchor, which may be damaged. False for a block 0, and if it cannot be read. */
export const isAnchorFile = (file: string): boolean =>
  attempt(() => isMeantAsAnchor(readBoundedFile(file, armoredBytesMax(anchorBytesMax)))) === true;

/** What a verifier is given for this root of trust. */
export const trustedBytes = (root: VerifiedConfig): Uint8Array =>
  root.block === 0 ? root.bytes : encodeAnchor(root);

const readIfPresent = (file: string): VerifiedConfig | undefined =>
  existsSync(file) ? readAnchorFile(file, 'copy it from any machine of the network') : undefined;

/** The newest root of trust that a home has for a channel, by default for the first. Throws if its file is damaged. */
export function findOwnAnchor(
  channel: string | undefined,
  home = networkHome(),
): VerifiedConfig | undefined {
  const first = findFirstRoot(channel, home);
  const name = channel ?? first?.channel ?? 'main';
  const saved = readIfPresent(ownAnchorFile(home, name));
  if (saved === undefined || saved.channel !== name) return first;
  if (first === undefined) return saved;
  // The channel may have been created again, or the operator may have installed a later anchor.
  const isSameChain = genesisOf(saved).history === genesisOf(first).history;
  return isSameChain && saved.block > first.block ? saved : first;
}

/** The root with which this machine has begun. */
function findFirstRoot(channel: string | undefined, home: string): VerifiedConfig | undefined {
  const ofPass = findPass()?.config;
  if (ofPass && ofPass.channel === (channel ?? ofPass.channel)) return ofPass;
  if (channel === undefined) return readIfPresent(genesisFile(home));
  for (const file of rootFiles(channel, home)) {
    const root = readIfPresent(file);
    if (root?.channel === channel) return root;
  }
  return undefined;
}

/** The files in which that root may be. */
export function rootFiles(channel: string, home: string): string[] {
  const orderer = attempt(() => findInstalledConfig(home))?.home;
  const joined = orderer === undefined ? [] : [genesisFile(join(orderer, 'channels', channel))];
  return [...joined, channelFile(home, channel), genesisFile(home)].filter(existsSync);
}

export async function saveOwnAnchor(config: VerifiedConfig, home = networkHome()): Promise<void> {
  const file = ownAnchorFile(home, config.channel);
  await mkdir(dirname(file), { recursive: true });
  // Several commands may do this at once.
  await replaceFile(file, encodeAnchor(config), 0o644);
}

/**
 * Moves this machine's anchor to the last config that shuts out a key, an address or a chain. The survey must have asked enough URLs that
 * no orderer has chosen, of which the first is a member's own. An owner's anchor stays, because a restore is an
 * ordinary procedure there, and may abandon any config.
 */
export async function advanceOwnAnchor(
  { config, doubt, answers }: Survey,
  root: VerifiedConfig,
  firstUrl: string,
): Promise<void> {
  const isConfirmed =
    doubt === undefined &&
    answers.some(({ source }) => source.url === firstUrl) &&
    answers.every((answer) => descendsFrom(answer.config, config)) &&
    countOrderers(answers, config) >= config.faultModel.quorum;
  if (config.consortium === undefined || !isConfirmed) return;
  const next = configsUpTo(config).findLast((each) => each.block > root.block && shutsOut(each));
  if (next === undefined || attempt(() => findOwnAnchor(root.channel))?.history !== root.history)
    return;
  // The home may be read-only, or belong to another user.
  await saveOwnAnchor(next).catch(() => {});
}

function shutsOut(config: VerifiedConfig): boolean {
  const before = config.previous!;
  const keysOf = ({ consortium }: VerifiedConfig) =>
    consortium?.members.map(({ key }) => key).join();
  // Commands find the other orderers by the anchor while the member's own is down.
  const urlsOf = ({ consenters }: VerifiedConfig) =>
    consenters.map(({ addresses }) => addresses?.api).join();
  const isChanged = [keysOf, urlsOf].some((list) => list(before) !== list(config));
  return config.isRestart || hasFormerKey(before, config) || isChanged;
}

export type Pass = ReturnType<typeof parsePass>;

let getPass: (() => Pass | undefined) | undefined;

/**
 * The pass in `$VERBATIM_PASS`, which gives commands their orderers, their root of trust and their credentials. It is
 * the same object until the file is renewed.
 */
export function findPass(): Pass | undefined {
  if (getPass !== undefined) return getPass();
  const file = process.env['VERBATIM_PASS'];
  if (!file) return undefined;
  try {
    getPass = readRenewable<Pass>({ files: [file], read: (previous) => readPass(file, previous) });
    return getPass();
  } catch (error) {
    throw new Failure('configuration', `VERBATIM_PASS cannot be used: ${messageOf(error)}.`);
  }
}

function readPass(file: string, previous: Pass | undefined): Pass {
  const bytes = readBoundedFile(file, armoredBytesMax(passBytesMax));
  if (previous === undefined) return parsePass(bytes);
  try {
    const pass = parsePass(bytes);
    if (genesisHashOf(pass.config) === genesisHashOf(previous.config)) return pass;
  } catch (error) {
    throw new FileError(`${file}: ${messageOf(error)}`);
  }
  throw new FileError(`${file} is the pass of another channel or network`);
}
