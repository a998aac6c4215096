/**
 * Keeps the newest config block that a command on this machine has put in force. No backup has it, so after a
 * restore of all orderers it shows which changes the restore has undone.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { withEnding } from '../../base/io/durable-write.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { VerifiedConfig } from '../../ledger/verify/anchor.ts';
import { writeDurably } from '../machine/durable-files.ts';

export const newestConfigFile = (home: string, channel: string): string =>
  withEnding(join(home, `newest-config.${channel}`), '.block');

export async function recordNewestConfig(home: string, { channel, bytes }: VerifiedConfig) {
  if (existsSync(home)) await writeDurably(newestConfigFile(home, channel), bytes);
}

/** Undefined if there is none, or it cannot be read. */
export const readNewestConfig = (home: string, channel: string): ChannelConfig | undefined =>
  attempt(() => channelConfig(nodeCrypto, readFileSync(newestConfigFile(home, channel))));
