/** What the commands that change a channel config share: the key, and the channel. */
import { Command } from 'commander';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { accessTo, administer, openAdministration } from '../channel/administration.ts';
import { type ChannelAccess, fetchConfig } from '../channel/config-change.ts';
import { channelOption } from '../client/connection.ts';
import type { FlagsOf } from '../terminal/output.ts';

export type ChangeFlags = FlagsOf<typeof channelCommand>;

/** Creates a command that changes a channel config. */
export function changeCommand(name: string) {
  return new Command(name).option(
    '--key <file>',
    "private key of the administrator (default: the network's)",
  );
}

/** The same, for a change of one channel. */
export const channelCommand = (name: string) => changeCommand(name).addOption(channelOption());

export function withAccess<T>(
  { key, channel }: ChangeFlags,
  change: (access: ChannelAccess) => Promise<T>,
): Promise<T> {
  return administer(key, (administration) => change(accessTo(administration, channel)));
}

/** The config in force. It does not wait for a change that is under way. */
export async function readConfig({ channel }: ChangeFlags): Promise<ChannelConfig> {
  return fetchConfig(accessTo(await openAdministration(), channel).urls);
}
