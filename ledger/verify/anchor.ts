/**
 * The root of trust of every verifier. An anchor is a file with the config blocks of a chain up to a chosen one, and
 * block 0 is the shortest anchor. A verifier refuses configs that do not descend from it. Before it, signatures count
 * only where neither a former key nor an abandoned chain can have made them. Other blocks need hash links to a config.
 */
import { armor, hasArmor, unarmor } from '../../base/armor.ts';
import { parseBlockHeader } from '../block.ts';
import { extendHistory } from '../claim.ts';
import type { ChannelConfig } from '../config/config.ts';
import type { Crypto } from '../crypto-interface.ts';
import { concat, equalBytes, FieldReader, messageField, toUtf8, uintField } from '../protobuf.ts';
import { type AuditedConfig, auditBlock, type ChainHead, readGenesis } from './audit.ts';
import { Rejection } from './rejection.ts';

/** A config of an anchor, or one that descends from it. */
export type VerifiedConfig = AuditedConfig & {
  /** Its block. The signatures in it differ between orderers. */
  readonly bytes: Uint8Array;
  /** The administrators or members have signed its block, as they do after a restore. */
  readonly isRestart: boolean;
  /** Identifies this config together with all before it (`ledger/claim.ts`). */
  readonly history: string;
  readonly previous: VerifiedConfig | undefined;
  /** Only before the anchor's own config: the first block for which signatures under this one do not count. */
  readonly shutOutFrom?: number;
};

/** `config` is the last of `configs`, and `genesis` the first. */
export type Anchor = {
  readonly genesis: VerifiedConfig;
  readonly config: VerifiedConfig;
  readonly configs: readonly VerifiedConfig[];
};

export const anchorBytesMax = 64 << 20;
const configsMax = 100_000;
const version = 1;
const fields = { version: 1, blocks: 2 };

/** From block 0 to this one. */
export function configsUpTo(newest: VerifiedConfig): VerifiedConfig[] {
  const configs = [newest];
  for (let next = newest.previous; next; next = next.previous) configs.push(next);
  return configs.reverse();
}

/** The text file that makes this config the root of trust. */
export function encodeAnchor(config: VerifiedConfig): Uint8Array {
  const blocks = configsUpTo(config).map(({ bytes }) => messageField(fields.blocks, bytes));
  return toUtf8(armor('ANCHOR', concat([uintField(fields.version, version), ...blocks])));
}

/** True for an anchor, also if it is damaged. Block 0 must not take its place, because that trusts former keys again. */
export const isMeantAsAnchor = (file: Uint8Array): boolean =>
  parseBlockHeader(file) === undefined && hasArmor(file, 'ANCHOR');

/** People compare this. Their files may differ, because those have signatures. */
export const anchorId = ({ history }: VerifiedConfig): string => history.slice(0, 40);

/** A program passes the same file to each call, and it may have thousands of signatures. */
let lastRead: { crypto: Crypto; file: Uint8Array; anchor: Anchor } | undefined;

/** Reads block 0 or an anchor, which the caller must trust. Throws an Error with the cause if it is neither. */
export function readAnchor(crypto: Crypto, file: Uint8Array): Anchor {
  if (parseBlockHeader(file) !== undefined) return linkConfigs(crypto, [file]);
  if (lastRead?.crypto !== crypto || !equalBytes(lastRead.file, file))
    lastRead = { crypto, anchor: linkConfigs(crypto, decode(file)), file: new Uint8Array(file) };
  return lastRead.anchor;
}

function decode(file: Uint8Array): Uint8Array[] {
  const contents = unarmor(file, 'ANCHOR', anchorBytesMax);
  if (typeof contents === 'string')
    throw new Error(`not a valid genesis block or trust anchor: ${contents}`);
  const content = contents[0]!;
  if (contents.some((other) => !equalBytes(other, content)))
    throw new Error('the file has several different trust anchors');
  const reader = new FieldReader(content);
  const found = reader.uint(fields.version);
  if (found > version)
    throw new Rejection('unproven', `the trust anchor has format ${found}, of a later version`);
  const blocks = reader.items(fields.blocks, configsMax);
  if (found === version && reader.isFinished && blocks.length > 0) return blocks;
  throw new Error('the trust anchor is malformed');
}

function linkConfigs(crypto: Crypto, [first, ...later]: readonly Uint8Array[]): Anchor {
  const { config } = readGenesis(crypto, first!);
  const history = extendHistory(crypto, '', config.hash);
  const read: VerifiedConfig[] = [
    { ...config, bytes: first!, isRestart: false, history, previous: undefined },
  ];
  for (const bytes of later) {
    const next = verifyConfig(crypto, read.at(-1)!, bytes);
    if (typeof next === 'string')
      throw new Rejection('forged', `the trust anchor is invalid: ${next}`);
    read.push(next);
  }
  const configs: VerifiedConfig[] = [];
  const lastRestartRow = read.findLastIndex(({ isRestart }) => isRestart);
  // The anchor vouches for its restarts, so no verdict rests on their signers.
  for (const [row, { restarts: _, ...each }] of read.entries()) {
    const limit = row < later.length && { shutOutFrom: findShutOut(read, row, lastRestartRow) };
    configs.push({ ...each, ...limit, previous: configs.at(-1) });
  }
  return { genesis: configs[0]!, config: configs.at(-1)!, configs };
}

function findShutOut(configs: readonly VerifiedConfig[], row: number, lastRestartRow: number) {
  const [config, last] = [configs[row]!, configs.at(-1)!];
  // A liar can have a restart keep any number of its own blocks, so nothing shows where an abandoned chain has parted.
  if (row < lastRestartRow) return config.block + 1;
  if (hasFormerKey(config, last) || isForgeable(config, last) || config.acceptsRaftBlocks)
    return config.block + 1;
  return Math.min(configs[row + 1]!.block, findAbandonable(configs, row));
}

export const hasFormerKey = (old: Pick<ChannelConfig, 'consenters'>, today: ChannelConfig) =>
  old.consenters.some(
    ({ identity }) => !today.consenters.some((each) => each.identity === identity),
  );

/** True if the liars that today's config allows may have been a quorum of an old one, as in a chain that began with one orderer. */
export const isForgeable = (old: ChannelConfig, today: ChannelConfig): boolean =>
  Math.max(1, old.faultModel.quorum) <= today.faultModel.b;

/**
 * From this block on, an abandoned chain may have other blocks under the config in this row. A restart keeps up to two
 * windows of blocks from true journals, and the last of them may be a config. In Fabric's channels, any config may be a restart.
 */
export function findAbandonable(configs: readonly VerifiedConfig[], row: number): number {
  const restart = configs
    .slice(row + 1, row + 3)
    .find((later) => later.isRestart || later.kind === 'fabric');
  return (restart?.block ?? Number.POSITIVE_INFINITY) - 2 * configs[row]!.settings.window;
}

/** The row of the config under which this block is signed. */
export function findConfigRow(configs: readonly ChannelConfig[], block: number): number {
  let row = 0;
  for (let end = configs.length; end - row > 1;) {
    const middle = (row + end) >>> 1;
    if (configs[middle]!.block < block) row = middle;
    else end = middle;
  }
  return row;
}

/** Verifies the config block that follows `previous`. Returns the error as a string. */
export function verifyConfig(
  crypto: Crypto,
  previous: VerifiedConfig,
  bytes: Uint8Array,
): VerifiedConfig | string {
  const audited = auditBlock(crypto, previous, bytes);
  if (typeof audited === 'string') return audited;
  const { config, height } = audited.head;
  if (config.block !== height - 1) return `block ${height - 1} is not a config block`;
  const isRestart = config.restarts?.at(-1)?.block === config.block;
  const history = extendHistory(crypto, previous.history, config.hash);
  return { ...config, bytes, isRestart, history, previous };
}

/**
 * Verifies the config blocks of a chain, with or without block 0, and returns the config of the last, or the error as
 * a string. If they end before `root`, the result is an earlier config of that anchor.
 */
export function followConfigs(
  crypto: Crypto,
  root: VerifiedConfig,
  blocks: readonly Uint8Array[],
): VerifiedConfig | string {
  const configs = configsUpTo(root);
  let config = configs[0]!;
  const hasGenesis = blocks.length > 0 && parseBlockHeader(blocks[0]!)?.number === 0;
  if (hasGenesis && !equalBytes(blocks[0]!, config.bytes))
    return 'block 0 is of another chain than the trusted one';
  for (const [row, bytes] of blocks.slice(hasGenesis ? 1 : 0).entries()) {
    const own = configs[row + 1];
    const next = own && equalBytes(own.bytes, bytes) ? own : verifyConfig(crypto, config, bytes);
    if (typeof next === 'string') return next;
    if (own && own.history !== next.history) return describeOtherBranch(next.block);
    config = own ?? next;
  }
  return config;
}

/** The config for a block that comes some time after `known`. The anchor supplies those that were left out. */
export function configFor({ configs }: Anchor, known: AuditedConfig, block: number): AuditedConfig {
  const own = configs[findConfigRow(configs, block)]!;
  return own.block > known.block ? own : known;
}

const describeOtherBranch = (block: number): string =>
  `block ${block} is not in the chain of the trust anchor: it is forged, or a chain restart has abandoned it`;

/**
 * Call this after the audit of each block. Returns the head without the restarts that the anchor includes, or an
 * error if the chain has left that of the anchor.
 */
export function keepToAnchor(
  { configs, config: last }: Anchor,
  head: ChainHead,
): ChainHead | string {
  const { height, config } = head;
  if (height > last.block + 1 && config.sequence > last.sequence) return head;
  if (!equalBytes(config.hash, configs[findConfigRow(configs, height)]!.hash))
    return describeOtherBranch(height - 1);
  if (config.restarts === undefined) return head;
  const { restarts: _, ...vouched } = config;
  return { ...head, config: vouched };
}

/** True if signatures do not prove the block with this number. `configs` begin with those of an anchor. */
export function isShutOut(configs: readonly VerifiedConfig[], block: number): boolean {
  const row = findConfigRow(configs, block);
  const { shutOutFrom = Number.POSITIVE_INFINITY } = configs[row]!;
  return block > 0 && block >= shutOutFrom && block !== configs[row + 1]?.block;
}

/** Why a block with valid signatures is not proved, if no hash links lead from it to a later one that is. */
export function checkUnlinked({ configs, config }: Anchor, block: number): string | undefined {
  if (!isShutOut(configs, block)) return undefined;
  const next = configs[findConfigRow(configs, block) + 1]!;
  return `block ${block} is older than the trust anchor of block ${config.block}, and its signatures may be those of former keys or of an abandoned chain. Get a new proof, or verify all blocks up to ${next.block}`;
}
