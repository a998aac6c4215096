/** What `verbatim status` advises for each failure. The advice is the command's own, because an orderer may lie or be outdated. */
import type { WarningJson } from '../../api/formats/json-types.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { expiryRemedy } from '../../orderer/host/certificate-expiry.ts';

type Config = Pick<ChannelConfig, 'kind' | 'consortium'> | undefined;

/** The commands differ between an owner's network, a consortium and Fabric. */
function commandsOf(config: Config, ids: readonly number[]) {
  if (config?.kind === 'fabric')
    return {
      start: 'verbatim fabric network',
      replace: `verbatim fabric orderer replace ${ids[0]}`,
      restart: 'verbatim fabric network restart',
      restartWithout: `verbatim fabric network restart --without ${ids.join(' ')}`,
    };
  if (config?.consortium !== undefined)
    return {
      start: 'verbatim server start',
      replace: 'verbatim consortium propose replace <member> <card>',
      restart: 'verbatim consortium propose restart',
      restartWithout: 'verbatim consortium propose restart <cards...>',
    };
  return {
    start: 'verbatim network up',
    replace: `verbatim network replace ${ids[0]}`,
    restart: 'verbatim network restart',
    restartWithout: `verbatim network restart --replace ${ids.join(' ')}`,
  };
}

/** The failure and its remedy. `hasQuorum`: the other orderers are enough to order a change. */
export function describeSilent(ids: readonly number[], hasQuorum: boolean, config: Config): string {
  const { start, replace, restartWithout } = commandsOf(config, ids);
  const failure =
    ids.length > 1
      ? `The orderers ${ids.join(', ')} do not respond. Start them`
      : `Orderer ${ids[0]} does not respond. Start it`;
  const first = `${failure} with \`${start}\` or as a service, and check the addresses and the firewall.`;
  return hasQuorum
    ? `${first} If a machine or a disk is lost, run \`${replace}\` (docs/backup.md, "A lost disk").`
    : `${first} If they are lost for good, restore them from their backups, or run \`${restartWithout}\` (docs/backup.md, "Lost machines").`;
}

/** `why` is from `expired-certificates.ts`. */
export const describeExpired = (id: number, why: string): string =>
  `Orderer ${id} cannot be asked: ${why}. ${expiryRemedy}`;

const readLog = 'If that stays, its log has the cause.';

/** By the name of a check of `/readyz`. */
export function remediesByCheck(config?: Config): Readonly<Record<string, string>> {
  const { restart } = commandsOf(config, []);
  return {
    consenter: 'Finish the command that adds it or changes its key, or stop it if it was removed.',
    history: 'Choose one chain (docs/backup.md, "Two chains").',
    counter: 'Start its trusted counter (docs/backup.md, "When a counter fails").',
    key: 'Make the HSM reachable again. After a change of the PIN, start the orderer again.',
    ledger:
      'Start the other orderers, so that it can fetch what it lacks, and run `verbatim server scrub` (docs/backup.md, "Damaged files").',
    start: 'Wait until it has heard the others, and start those that are down.',
    progress: 'Check the disks, the connections and the logs of all orderers.',
    quorum:
      'Bring back the orderers that do not vote. If they run, check `transport.addresses` and the firewall.',
    agreement:
      'Wait for the next primary. If views keep changing, add CPU, or raise `viewTimeoutMs`.',
    lag: 'Wait while its height rises. If it does not, check its load, the network and the MTU.',
    disk: 'Find what else uses its disk, or give it a faster one.',
    recovering: `Wait until the others readmit it. If too many are recovering for that, run \`${restart}\` (docs/backup.md, "Restart").`,
    channel: `Wait until the channel is open. ${readLog}`,
    channels: 'Wait until its channels are open. `verbatim status --channel <name>` shows each.',
    workers: `Wait until it has started. ${readLog}`,
    stopping: 'Start it again when it has exited.',
  };
}

/** A later version may have further checks. */
export function remedyForChecks(names: readonly string[], config: Config): string {
  const remedies = remediesByCheck(config);
  const known = Object.keys(remedies).filter((name) => names.includes(name));
  return known.map((name) => remedies[name]).join(' ') || 'See its log for the cause.';
}

/** Empty where the warning names the remedy for its particular case. */
const remediesByWarning: Readonly<Record<WarningJson['code'], string>> = {
  'file-rejected': 'Correct the file; no restart is needed.',
  'certificate-invalid': 'Replace its files (docs/access.md, "Changing files").',
  'certificate-expiry': '',
  'setting-ignored': '',
  'disk-limit': '',
  'memory-limit': '',
};

/** The warning of an orderer, and its remedy. */
export function describeWarning(id: number, { code, detail }: WarningJson): string {
  const remedy = Object.hasOwn(remediesByWarning, code) ? remediesByWarning[code] : '';
  return `Orderer ${id}: ${detail} ${remedy}`.trimEnd();
}

/** Fabric's channels are never pruned. */
export const remedyForLowDisk = (config: Config): string =>
  config?.kind === 'fabric'
    ? 'Enlarge the disk.'
    : 'Enlarge the disk, or set a lower limit with `verbatim network limit <gigabytes>` (docs/operations.md, "Pruning").';
