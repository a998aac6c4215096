/**
 * The options of Fabric's BFT orderers (smartbft.Options), in the consensus metadata of a channel.
 * This orderer has settings of its own, but Fabric's orderers must be able to continue the channel.
 */

import type { Fields } from '../protobuf-messages.ts';
import { readDuration } from './duration.ts';
import { ConfigError, inContext } from './message.ts';

/** The options whose values must be above 0. */
const counts = [
  'requestBatchMaxCount',
  'requestBatchMaxBytes',
  'incomingMessageBufferSize',
  'requestPoolSize',
  'leaderHeartbeatCount',
] as const;
const durations = [
  'requestBatchMaxInterval',
  'requestForwardTimeout',
  'requestComplainTimeout',
  'requestAutoRemoveTimeout',
  'viewChangeResendInterval',
  'viewChangeTimeout',
  'leaderHeartbeatTimeout',
  'collectTimeout',
] as const;

/** The value of `leaderRotation` that turns it on. */
export const leaderRotationOn = 2;

/** The name of an option in Fabric's errors. */
const title = (name: string): string => `${name.charAt(0).toUpperCase()}${name.slice(1)}`;

/** Throws in Fabric's words if a Fabric orderer would not start with these options. */
export function checkBftOptions(options: Fields<'BftOptions'>): void {
  const parsed = Object.fromEntries(
    durations.map((name) => [
      name,
      inContext(`bad config metadata option ${title(name)}`, () => readDuration(options[name])),
    ]),
  ) as Record<(typeof durations)[number], bigint>;
  inContext('config validation failed', () => {
    const values = { ...options, ...parsed };
    for (const name of [...counts, ...durations]) {
      if (values[name] <= 0) throw new ConfigError(`${title(name)} should be greater than zero`);
    }
    for (const [smaller, larger] of [
      ['requestBatchMaxCount', 'requestBatchMaxBytes'],
      ['requestForwardTimeout', 'requestComplainTimeout'],
      ['requestComplainTimeout', 'requestAutoRemoveTimeout'],
      ['viewChangeResendInterval', 'viewChangeTimeout'],
    ] as const) {
      if (values[smaller] > values[larger]) {
        throw new ConfigError(`${title(smaller)} is bigger than ${title(larger)}`);
      }
    }
  });
}
