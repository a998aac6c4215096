/** What the commands that change the channel config share: the key, the lock, and the orderers. */
import { Command } from 'commander';
import { type ChannelAccess, localAccess } from '../channel/config-change.ts';
import { withLock } from '../machine/processes.ts';
import { remoteAccess } from '../members/remote-members.ts';
import { keyFile, type Network, networkHome, openNetwork } from '../network/home.ts';

export type KeyOption = { readonly key?: string };

/**
 * Runs one change at a time, because each is based on the config that the previous one created.
 * With VERBATIM_API, the orderers may be on other machines.
 */
export function runChange<T>(
  { key }: KeyOption,
  changes: {
    readonly local: (network: Network, access: () => ChannelAccess) => Promise<T>;
    readonly remote: (access: ChannelAccess) => Promise<T>;
  },
  isReading = false,
): Promise<T> {
  const home = networkHome();
  const adminKey = key ?? keyFile(home, 'admin');
  const run = async (): Promise<T> => {
    const access = await remoteAccess(adminKey);
    if (access !== undefined) return changes.remote(access);
    const network = openNetwork(home);
    return changes.local(network, () => ({ ...localAccess(network), adminKey }));
  };
  return isReading ? run() : withLock(`change ${home}`, run);
}

/** Like `runChange`, for a change that is the same on this machine and on others. */
export function withAccess<T>(
  flags: KeyOption,
  change: (access: ChannelAccess) => Promise<T>,
  isReading = false,
): Promise<T> {
  return runChange(flags, { local: (_, access) => change(access()), remote: change }, isReading);
}

/** Creates a command that changes the channel config. */
export function changeCommand(name: string): Command {
  return new Command(name).option(
    '--key <file>',
    "private key of the administrator (default: the network's)",
  );
}
