/** The steps that commands print for the machines of orderers, in the form that fits their installation. */
import { basename, dirname } from 'node:path';
import type { InstallationJson } from '../../api/formats/json-types.ts';
import { findEndpoints, type Survey } from '../channel/administration.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { unitFolder, unitHome, unitName, unitOrdererOf } from '../machine/unit.ts';
import { findNetwork, isOwnAddress, networkHome, sharedFiles } from '../network/home.ts';

/** `unit`: systemd runs the orderers as `docs/operations.md` says. `unknown`: no orderer reports it. */
export type Layout = 'unit' | 'other' | 'unknown';

/** Where the orderer runs, for a message. */
export function placeOf(survey: Survey, id: number): string {
  const endpoint = findEndpoints(survey)[id];
  return endpoint ? ` on its machine (${endpoint})` : ' on its machine';
}

export function layoutOf(installations: readonly InstallationJson[], id?: number): Layout {
  const installation = installations.find((found) => found.id === id) ?? installations[0];
  if (installation) return unitOrdererOf(installation.folder) === undefined ? 'other' : 'unit';
  // Orderers of earlier versions do not report their folders. The manual puts the certificate here.
  const certificate = findNetwork(networkHome())?.tls?.settings.certificateFile;
  return certificate?.startsWith('/etc/verbatim/') ? 'unit' : 'unknown';
}

/** A step: a sentence, and the commands for it. */
export const step = (text: string, ...commands: readonly string[]): string =>
  [text, ...commands].join('\n     ');

export function listSteps(steps: readonly string[], layout: Layout): string {
  const list = steps.map((text, index) => `${index + 1}. ${text}`);
  const note =
    'Where systemd runs the orderers, --ssh does these steps, as docs/operations.md shows.';
  return [...list, ...(layout === 'unknown' ? [note] : [])].join('\n');
}

const quote = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/** Brings the folder of a new orderer from this machine to its own, and starts it. `api`: its URL. */
export function installSteps(layout: Layout, folder: string, id: number, api: string): string[] {
  const { hostname } = new URL(api);
  const host = withoutBrackets(hostname);
  const files = [...sharedFiles(dirname(folder)), folder];
  if (layout === 'unit') {
    const archive = `orderer${id}.tgz`;
    const names = files.map((file) => basename(file)).join(' ');
    return [
      step(
        `Pack the folder of orderer ${id}, and move ${archive} to ${host}:`,
        `(umask 077; tar -czf ${archive} -C ${quote(dirname(folder))} ${names})`,
      ),
      step(
        `There, as root. On a new machine, first create the user verbatim and ${unitHome}, and copy the unit and /etc/verbatim as on the others:`,
        `tar -tzf ${archive} orderer${id}/key.pem && systemctl stop ${unitName(id)} &&`,
        `{ [ ! -e ${unitFolder(id)} ] || mv -T --backup=numbered ${unitFolder(id)}{,.old}; } &&`,
        `tar -xzf ${archive} -C ${unitHome} && rm ${archive}`,
        `chown -R verbatim: ${unitHome}`,
        `systemctl enable --now ${unitName(id)}`,
      ),
    ];
  }
  const start = (home: string): string =>
    step('Start it on its machine:', `verbatim server start --home ${home}`);
  if (isOwnAddress(host)) return [start(quote(folder))];
  const copy = step(
    `Copy the folder of orderer ${id} and the files of the network to its machine. Move an earlier orderer${id} out of the way first:`,
    `ssh ${host} mkdir -p verbatim`,
    `scp -rp ${files.map(quote).join(' ')} ${hostname}:verbatim/`,
  );
  return [copy, start(`verbatim/${basename(folder)}`)];
}

/** Addresses of an orderer, as `host:port`. */
export type Addresses = {
  readonly api?: string | undefined;
  /** For the other orderers. */
  readonly transport?: string | undefined;
  /** The same, for TCP if the RDMA device fails. */
  readonly fallback?: string | undefined;
};

export const addressFlags = (addresses: Addresses): string =>
  (['api', 'transport', 'fallback'] as const)
    .flatMap((name) => (addresses[name] ? [`--${name} ${quote(addresses[name])}`] : []))
    .join(' ');

/**
 * Gives other orderers the addresses of orderer `id`. `others`: the installations of those that lack
 * them. `unchecked`: orderers that do not report theirs, and may not have the command.
 */
export function addressSteps(
  id: number,
  addresses: Addresses,
  others: readonly InstallationJson[],
  unchecked: readonly number[],
): string[] {
  const command = `verbatim network address ${id} ${addressFlags(addresses)}`;
  const commands = others.map(({ folder }) =>
    unitOrdererOf(folder) === undefined ? `${command} --home ${quote(folder)}` : command,
  );
  const ids = others.map((other) => other.id).join(', ');
  const byCommand = step(
    `On the machines of the orderers ${ids}, set the addresses of orderer ${id}. No restart is needed:`,
    ...new Set(commands),
  );
  const byHand = step(
    `In the orderer.json of the orderers ${unchecked.join(', ')}, set its address in transport.addresses. No restart is needed:`,
    `"${id}": "${addresses.transport}"`,
  );
  return [...(others.length > 0 ? [byCommand] : []), ...(unchecked.length > 0 ? [byHand] : [])];
}

/** The folder of an orderer on its machine, for a command. */
export function folderAt(installations: readonly InstallationJson[], id: number): string {
  const reported = installations.find((found) => found.id === id)?.folder;
  if (reported !== undefined) return quote(reported);
  return layoutOf(installations) === 'unit' ? unitFolder(id) : `<the folder of orderer ${id}>`;
}
