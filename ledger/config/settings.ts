/** The channel settings: limits and intervals that all orderers of a channel share. */

import { blockEnvelopesLimit } from '../block.ts';
import { type FaultModelName, faultModelNames } from '../fault-model.ts';
import { concat, getUint, uintField } from '../protobuf.ts';
import type { Fields } from '../protobuf-messages.ts';
import { type Choices, encodeChoices, readChoices } from './choice-fields.ts';
import { blockBytesLimit, contentBytesMax, settingFields } from './limits.ts';

export type ChannelSettings = {
  /**
   * W: number of sequences between the low and the high watermark; a power of two, at least 2·K.
   */
  readonly window: number;
  /** K: number of sequences between two checkpoints. */
  readonly checkpointInterval: number;
  /** Maximum number of sequences that a primary keeps in flight. */
  readonly depth: number;
  readonly batchEnvelopesMax: number;
  /** Maximum size of a batch, header and envelopes. */
  readonly batchBytesMax: number;
  /** Maximum number of batches in one proposal. */
  readonly referencesMax: number;
  readonly blockEnvelopesMax: number;
  /** A proposal that has reached this size is full. */
  readonly blockBytesPreferred: number;
  readonly blockBytesMax: number;
  readonly envelopeBytesMax: number;
  /**
   * Above this number of bytes that are decided and not yet certified, the primary makes no new
   * proposals.
   */
  readonly uncertifiedBytesMax: number;
  /**
   * Number of newest envelope IDs that are checked for duplicates: an envelope is ordered once
   * within this window.
   */
  readonly duplicateWindow: number;
  /** Which orderers validate the envelopes of a batch: at least b+1 of them, or all. */
  readonly verify: 'weak-quorum' | 'all';
  /** Whether anyone may write, or only the identities that the config lists. */
  readonly writers: 'anyone' | 'listed';
  /**
   * Whether orderers may delete old blocks. Once that is allowed, it cannot be forbidden again, and
   * `duplicateWindow` cannot grow, because the blocks of a larger window may have been deleted.
   */
  readonly pruning: 'forbidden' | 'allowed';
  /**
   * True if one round of votes decides when all orderers vote alike. The view change must preserve
   * such decisions, so only orderers that know this setting may take part. It has no effect unless
   * the fault model is `byzantine`.
   */
  readonly fastPath: boolean;
  /** The faults that the channel tolerates. They determine its protocol and its quorum. */
  readonly faultModel: FaultModelName;
  /**
   * True if each signature of a block must name its chain and epoch, and if no block repeats a
   * transaction, however old. Only orderers that know this setting may take part.
   */
  readonly strictBlocks: boolean;
  /**
   * True if the orderers keep a transparency log of the transactions from this config on (`proofs/`). It needs
   * consenters with Ed25519 keys. Only orderers that know this setting may take part.
   */
  readonly proofs: boolean;
  /**
   * True if the orderers apply the rules of version 0.5 that all of them must apply alike. These build on
   * `strictBlocks`, so the setting is off while that one is. Only orderers that know this setting may take part.
   */
  readonly hardened: boolean;
};

const mebibyte = 1024 * 1024;

/** Bytes reserved for the batch header, if a batch contains a single envelope. */
export const batchHeaderBytes = 1024;

export const defaultSettings: ChannelSettings = {
  window: 256,
  checkpointInterval: 64,
  depth: 16,
  batchEnvelopesMax: 500,
  batchBytesMax: mebibyte,
  referencesMax: 64,
  blockEnvelopesMax: 5_000,
  blockBytesPreferred: 2 * mebibyte,
  blockBytesMax: 10 * mebibyte,
  envelopeBytesMax: mebibyte - batchHeaderBytes,
  uncertifiedBytesMax: 32 * mebibyte,
  duplicateWindow: 131_072,
  verify: 'weak-quorum',
  writers: 'listed',
  pruning: 'forbidden',
  // As in a config that lacks the field. New networks switch it on (`cli/network/fast-path.ts`).
  fastPath: false,
  faultModel: 'byzantine',
  strictBlocks: false,
  proofs: false,
  hardened: false,
};

/**
 * Encodes Verbatim's part of ConsensusType.metadata. It contains every setting, so that changed
 * defaults do not affect existing channels. `previous`: the settings of the config before it.
 */
export function encodeConsensusMetadata(
  settings: ChannelSettings,
  previous: Choices = settings,
): Uint8Array {
  return concat([
    ...settingFields.map(([name, number]) => uintField(number, settings[name])),
    ...encodeChoices(settings, previous),
  ]);
}

export const batchSizeOf = (settings: ChannelSettings): Fields<'BatchSize'> => ({
  maxMessageCount: settings.blockEnvelopesMax,
  absoluteMaxBytes: settings.blockBytesMax,
  preferredMaxBytes: settings.blockBytesPreferred,
});

/** Reads the settings in orderer.BatchSize and ConsensusType.metadata. */
export function readSettings(
  { maxMessageCount, absoluteMaxBytes, preferredMaxBytes }: Fields<'BatchSize'>,
  metadata: Uint8Array,
  writers: ChannelSettings['writers'],
): ChannelSettings {
  return completeSettings({
    blockEnvelopesMax: Math.min(maxMessageCount, blockEnvelopesLimit),
    blockBytesMax: absoluteMaxBytes,
    blockBytesPreferred: preferredMaxBytes,
    ...readNumbers(metadata),
    ...readChoices(metadata),
    writers,
  });
}

/** Reads the limits in ConsensusType.metadata. Channels that Fabric's tools made have none. */
function readNumbers(metadata: Uint8Array): Partial<ChannelSettings> {
  const values = settingFields.map(([name, number]) => [name, getUint(metadata, number)] as const);
  return Object.fromEntries(values.filter(([, value]) => value > 0));
}

/** No decided block has more bytes of envelopes. One batch may exceed the preferred size, and is then alone in its block. */
export const decidedBytesMax = ({ blockBytesPreferred, batchBytesMax }: ChannelSettings): number =>
  Math.max(blockBytesPreferred, batchBytesMax);

/** Tags and lengths around payload and signature of an envelope, which Fabric does not count. */
const envelopeFramingBytes = 16;

/**
 * The settings of a channel under Fabric's rules. Its limits are lowered to what orderers can
 * forward, but never raised. Policies state its fault model, `strictBlocks` and `hardened`.
 */
export function fabricSettings(
  { maxMessageCount, absoluteMaxBytes, preferredMaxBytes }: Fields<'BatchSize'>,
  metadata: Uint8Array,
  stated: Partial<Pick<ChannelSettings, 'faultModel' | 'strictBlocks' | 'hardened'>> = {},
): ChannelSettings {
  const largestBatch = absoluteMaxBytes + envelopeFramingBytes + batchHeaderBytes;
  const batchBytesMax = Math.min(largestBatch, contentBytesMax);
  const blockBytesMax = Math.min(Math.max(absoluteMaxBytes, batchBytesMax), blockBytesLimit);
  return completeSettings({
    blockEnvelopesMax: Math.min(maxMessageCount, blockEnvelopesLimit),
    batchBytesMax,
    blockBytesMax,
    blockBytesPreferred: Math.min(preferredMaxBytes, contentBytesMax, blockBytesMax),
    ...readNumbers(metadata),
    ...readChoices(metadata, ['verify', 'pruning', 'fastPath']),
    ...stated,
  });
}

/**
 * Adds defaults, reduced where necessary to fit the given limits. Throws an Error if settings
 * contradict each other.
 */
export function completeSettings(overrides: Partial<ChannelSettings>): ChannelSettings {
  const { window, blockEnvelopesMax, blockBytesMax } = { ...defaultSettings, ...overrides };
  const batchBytesMax =
    overrides.batchBytesMax ?? Math.min(defaultSettings.batchBytesMax, blockBytesMax);
  const settings = {
    ...defaultSettings,
    checkpointInterval: Math.min(defaultSettings.checkpointInterval, Math.floor(window / 2)),
    depth: Math.min(defaultSettings.depth, window),
    batchEnvelopesMax: Math.min(defaultSettings.batchEnvelopesMax, blockEnvelopesMax),
    batchBytesMax,
    blockBytesPreferred: Math.min(defaultSettings.blockBytesPreferred, blockBytesMax),
    envelopeBytesMax: batchBytesMax - batchHeaderBytes,
    ...overrides,
    hardened: overrides.hardened === true && overrides.strictBlocks === true,
  };
  const violated = settingConstraints(settings).find(([isValid]) => !isValid);
  if (violated) throw new Error(`channel settings: ${violated[1]}`);
  return settings;
}

/** The constraints on settings: whether each one holds, and its error message. */
function settingConstraints(settings: ChannelSettings): (readonly [boolean, string])[] {
  const { window, duplicateWindow, blockEnvelopesMax, batchBytesMax, blockBytesMax } = settings;
  const rangeConstraints = settingFields.map(([name, , max]) => {
    const value = settings[name];
    const isValid = Number.isSafeInteger(value) && value >= 1 && value <= max;
    return [isValid, `${name} must be a whole number from 1 to ${max}`] as const;
  });
  const atMost = (name: keyof ChannelSettings, max: number, text = `${max}`) =>
    [Number(settings[name]) <= max, `${name} must be at most ${text}`] as const;
  const envelopeBytes = batchBytesMax - batchHeaderBytes;
  const isKnownModel = faultModelNames.includes(settings.faultModel);
  return [
    ...rangeConstraints,
    [isKnownModel, 'faultModel must be byzantine, hybrid or crash'],
    [Number.isInteger(Math.log2(window)), 'window must be a power of two'],
    atMost('checkpointInterval', window / 2, 'half of window'),
    atMost('depth', window, 'window'),
    atMost('batchEnvelopesMax', blockEnvelopesMax, 'blockEnvelopesMax'),
    atMost('blockEnvelopesMax', duplicateWindow, 'duplicateWindow'),
    atMost('blockEnvelopesMax', blockEnvelopesLimit),
    atMost('envelopeBytesMax', envelopeBytes, `batchBytesMax less ${batchHeaderBytes}`),
    atMost('batchBytesMax', blockBytesMax, 'blockBytesMax'),
    [blockBytesMax < 2 ** 32, 'blockBytesMax must be below 2^32'],
    [settings.blockBytesPreferred >= 1, 'blockBytesPreferred must be at least 1'],
    atMost('blockBytesPreferred', blockBytesMax, 'blockBytesMax'),
    atMost('blockBytesPreferred', contentBytesMax),
  ];
}
