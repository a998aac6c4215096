/**
 * The steps that `status` advises, in the commands of each kind of network. The advice is the command's own, because an
 * orderer may lie or be outdated.
 */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { memberOf } from '../../ledger/config/consortium.ts';
import { unitName } from '../machine/unit.ts';
import { findOwnCard } from '../network/card-file.ts';
import { findNetwork, networkHome, ordererHome } from '../network/home.ts';
import { readSettingsFile, settingsFile } from '../network/orderer-settings.ts';
import { enumerate } from '../terminal/output.ts';

/** What the machine on which `status` runs is to the network. */
export type Site = {
  readonly kind: 'owner' | 'consortium' | 'fabric';
  /** True if the commands that change the network work on this machine. */
  readonly mayChange: boolean;
  /** Whether an orderer still has the files that it needs for a start. Defined if all orderers run on this machine. */
  readonly hasFiles?: ((id: number) => boolean) | undefined;
  /** The orderer of the member whose server this is. */
  readonly own?: number | undefined;
  /** The destination for `ssh` of each orderer, by its number. */
  readonly ssh?: Readonly<Record<string, string>> | undefined;
  /** The names of a consortium's members, by the numbers of their orderers. */
  readonly members?: ReadonlyMap<number, string> | undefined;
};

/** `isOwnNetwork`: false if `VERBATIM_API` names another network than the one whose files this machine has. */
export function findSite(config: ChannelConfig | undefined, isOwnNetwork: boolean): Site {
  const home = networkHome();
  if (config?.kind === 'fabric') return { kind: 'fabric', mayChange: false };
  if (config?.consortium) {
    const members = new Map(config.consenters.map(({ id }) => [id, memberOf(config, id)!.name]));
    const name = isOwnNetwork && attempt(() => findOwnCard(home))?.name;
    const own = [...members.keys()].find((id) => members.get(id) === name);
    return { kind: 'consortium', mayChange: own !== undefined, own, members };
  }
  const network = isOwnNetwork ? attempt(() => findNetwork(home)) : undefined;
  const hasKey = (id: number) => {
    const folder = ordererHome(home, id);
    const settings = attempt(() => readSettingsFile(settingsFile(folder)));
    return existsSync(resolve(folder, settings?.key ?? 'key.pem'));
  };
  const hasFiles = network && !network.hosts ? hasKey : undefined;
  return { kind: 'owner', mayChange: network !== undefined, hasFiles, ssh: network?.ssh };
}

const membersOf = ({ members }: Site, ids: readonly number[]) => ids.map((id) => members?.get(id));

/** A clause that says to run a command which changes the network, and where. */
export function run({ kind, mayChange }: Site, command: string): string {
  const machine = kind === 'consortium' ? "a member's server" : "the administrator's machine";
  return `run \`verbatim ${command}\`${mayChange ? '' : ` on ${machine}`}`;
}

/** A member can act only on its own orderer. So for those of others, the step is to ask them. */
export function atOwnOrderer(site: Site, ids: readonly number[], step: string): string {
  if (site.kind !== 'consortium' || ids.includes(site.own!)) return step;
  return `ask ${enumerate(membersOf(site, ids))} to follow \`verbatim status\` on their server`;
}

const networkCommand = ({ kind }: Site): string =>
  kind === 'fabric' ? 'fabric network' : 'network';

/** The start of a local network also starts its counters, and joins its orderers to their channels. */
export const startLocal = (site: Site): string =>
  run(site, site.kind === 'consortium' ? 'consortium join' : `${networkCommand(site)} up`);

/** What is left besides the orderers that do not respond: a quorum, enough for a chain restart, or too few for that. */
type Remainder = 'quorum' | 'minority' | 'too few';

export function bringBack(site: Site, ids: readonly number[], left: Remainder): string {
  const { kind, hasFiles } = site;
  const lastResort =
    left === 'too few'
      ? 'restore a backup (docs/backup.md, "Restore")'
      : replaceLost(site, ids, left === 'quorum');
  const orRestore =
    left === 'too few' ? '' : ', or restore a backup (docs/backup.md, "A lost disk")';
  if (hasFiles)
    return ids.some(hasFiles)
      ? startLocal(site)
      : `${lastResort}${orRestore}. ${ids.length > 1 ? 'Their keys are' : 'Its key is'} missing`;
  const start = {
    consortium: `ask ${enumerate(membersOf(site, ids))} to run \`verbatim consortium join\`, which starts a member's orderer`,
    owner: `start orderer ${ids[0]} on its machine, such as with \`systemctl start ${unitName(ids[0]!)}\``,
    fabric: `start orderer ${ids[0]} on its machine`,
  }[kind];
  const condition =
    left === 'too few' ? 'all those disks are lost' : 'its disk is lost and has no backup';
  return `${start}. If it runs already, check its address and the firewall.\nOnly if ${condition}, ${lastResort}`;
}

function replaceLost(site: Site, ids: readonly number[], hasQuorum: boolean): string {
  const lost = hasQuorum ? ids.slice(0, 1) : ids;
  const list = lost.join(' ');
  if (site.kind === 'fabric')
    return run(
      site,
      `fabric ${hasQuorum ? 'orderer replace' : 'network restart --without'} ${list}`,
    );
  if (site.kind === 'owner') {
    const machines = lost.map((id) => site.ssh?.[id]);
    const ssh = machines.every(Boolean) ? ` --ssh ${machines.join(' ')}` : '';
    return run(site, `network ${hasQuorum ? 'replace' : 'restart --replace'} ${list}${ssh}`);
  }
  const names = membersOf(site, lost);
  if (hasQuorum)
    return `${names[0]} runs \`verbatim consortium move ${names[0]} --host <host> --anchor <file>\` on a new server`;
  const cards = names.map((name) => `${name}.card`).join(' ');
  return `get a new card from ${enumerate(names)}, and ${restartChain(site, ` ${cards}`)}`;
}

/** `cards`: further arguments of a consortium's proposal. */
export function restartChain(site: Site, cards = ''): string {
  if (site.kind !== 'consortium')
    return `${run(site, `${networkCommand(site)} restart`)} (docs/backup.md, "Chain restart")`;
  return `${run(site, `consortium propose restart${cards} > p`)}. If a member has proposed a chain restart already, go on with that file instead (docs/consortium.md, "Chain restart")`;
}

export const hardenChannel = (site: Site, channel: string | undefined): string =>
  `when all orderers are upgraded and running, ${run(
    site,
    site.kind === 'fabric'
      ? 'fabric orderer hardened true'
      : `network settings${channel ? ` --channel ${channel}` : ''} hardened=true`,
  )}`;

export const renewToken = (site: Site): string =>
  `when all orderers have version 0.5 or later, ${run(site, `${networkCommand(site)} clients renew`)}`;

/** Fabric's channels are never pruned. */
export const freeDisk = (site: Site): string =>
  site.kind === 'fabric'
    ? 'enlarge the disk'
    : `enlarge the disk, or ${run(site, 'network limit <gigabytes>')}. That deletes the oldest blocks for good, so first check the disk on its machine (docs/operations.md, "Pruning")`;

export const renewCertificate =
  'replace its files with a renewed one; the orderer reads them while it runs (docs/operations.md, "Expired certificates")';
