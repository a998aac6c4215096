/** Tells a member of a consortium what takes the place of an owner's command. */
import type { CommandUnknownOpts } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { requireOwner, setMemberForm } from '../channel/config-change.ts';
import { findOwnAnchor } from '../client/anchors.ts';

/** By the last two words of the owner's command. */
const memberForms: Readonly<Record<string, string>> = {
  'network add': 'propose add <card>',
  'network remove': 'propose remove <member>',
  'network replace': 'propose replace <member> <card>',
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
