/** What each channel setting means, for a member who is asked to sign a change of it. */
import type { ChannelSettings } from '../config/settings.ts';

export const settingMeanings: Readonly<Record<keyof ChannelSettings, string>> = {
  faultModel: 'It says which faults the channel tolerates.',
  writers: 'It says who may submit transactions.',
  verify: 'It says how many orderers verify the signature of a transaction.',
  fastPath: 'It lets one round of votes decide if all orderers vote alike.',
  strictBlocks: 'It ties each block to its chain, and forbids repeated transactions.',
  hardened: 'It switches on the newest rules against faulty orderers.',
  proofs:
    'It makes the orderers keep a log that proves single transactions. Switching it off ends that log for good.',
  pruning: 'Each orderer may then delete old blocks. This cannot be undone.',
  envelopeBytesMax: 'That is the size of the largest transaction, in bytes.',
  batchBytesMax: 'That is the size at which a batch of transactions is full, in bytes.',
  batchEnvelopesMax: 'That is the number of transactions at which a batch is full.',
  referencesMax: 'That is the largest number of batches in a block.',
  blockEnvelopesMax: 'That is the largest number of transactions in a block.',
  blockBytesPreferred: 'That is the size up to which a block is filled, in bytes.',
  blockBytesMax: 'That is the largest size of a block, in bytes.',
  duplicateWindow:
    'That is the number of transactions that each orderer keeps in memory. Once pruning is allowed, it can never be raised.',
  depth: 'That is the number of blocks on which the orderers may vote at a time.',
  uncertifiedBytesMax: 'The order pauses while more bytes than that wait for their signatures.',
  checkpointInterval: 'That is the number of decisions between two checkpoints.',
  window: 'That is the number of decisions that may follow the newest checkpoint.',
};
