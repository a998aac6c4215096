/** What an owner's commands that change a config share: the key, the channel, and what a member uses in their place. */
import type { CommandUnknownOpts } from 'commander';
import { attempt } from '../../base/attempt.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import {
  type Administration,
  accessTo,
  administer,
  fetchConfig,
  openAdministration,
} from '../channel/administration.ts';
import { requireOwner, setMemberForm } from '../channel/config-change.ts';
import { findOwnAnchor } from '../client/anchors.ts';
import { channelOption } from '../client/connection.ts';
import {
  type CommandTexts,
  defineCommand,
  type FlagsOf,
  parseOrdererId,
} from '../terminal/output.ts';

type ChangeFlags = FlagsOf<typeof channelCommand>;

/** Creates a command that changes a channel config. */
export function changeCommand(...texts: CommandTexts) {
  return defineCommand(...texts).option(
    '--key <file>',
    "private key of the administrator (default: the network's)",
  );
}

/** The same, for a change of one channel. */
export const channelCommand = (...texts: CommandTexts) =>
  changeCommand(...texts).addOption(channelOption());

export const ordererArgument = ['<orderer>', 'number of the orderer', parseOrdererId] as const;

export function withAccess<T>(
  { key, channel }: ChangeFlags,
  change: (access: Administration) => Promise<T>,
): Promise<T> {
  return administer(key, (administration) => change(accessTo(administration, channel)));
}

/** The config in force. It does not wait for a change that is under way. */
export async function readConfig({ channel }: ChangeFlags): Promise<ChannelConfig> {
  return fetchConfig(accessTo(await openAdministration(), channel).urls);
}

/** By the last two words of the owner's command. */
const memberForms: Readonly<Record<string, string>> = {
  'network add': 'propose add <card>',
  'network remove': 'propose remove <member>',
  'network replace':
    'move <member> --host <host> --anchor <file>` for a lost server, and to replace a member `verbatim consortium propose replace <member> <card>',
  'network restart': 'propose restart <cards...>',
  'network settings': 'propose settings <name=value...>',
  'network allow': 'propose writers add <file>',
  'network rekey': 'rekey',
  'network move': 'move --host <host>',
  'writers add': 'propose writers add <file>',
  'writers remove': 'propose writers remove <writer>',
  'channels add': 'propose channel <name>',
  'channels remove': 'propose channel <name> --remove',
  'administrator replace': 'propose key <member> <file>',
};

/** It asks no orderer. If the anchor is too old, or may be of another network, the command fails once it has the config. */
export function refuseInConsortium(command: CommandUnknownOpts): void {
  const form = memberForms[`${command.parent?.name()} ${command.name()}`];
  const isReading = command.name() === 'settings' && command.args.length === 0;
  if (form === undefined || isReading) return;
  setMemberForm(form);
  if (process.env['VERBATIM_API']) return;
  const anchor = attempt(() => findOwnAnchor(undefined));
  if (anchor !== undefined) requireOwner(anchor);
}
