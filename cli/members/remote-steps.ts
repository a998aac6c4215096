/** Installs by hand: finds out what a new orderer on another machine still needs, and prints those steps in the form that fits its installation. */
import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { InstallationJson } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import { findEndpoints, type Survey } from '../channel/administration.ts';
import { describeMissingKey, fetchReport, holdsKey } from '../client/installations.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { unitFolder, unitHome, unitName, unitOrdererOf } from '../machine/unit.ts';
import { fetchCluster, watchStarts } from '../network/health.ts';
import { findNetwork, isOwnAddress, ordererKeyFile, sharedFiles } from '../network/home.ts';
import { waitOut } from '../terminal/progress.ts';
import { addressFlags, quoteForShell } from './addresses.ts';
import { isListed } from './consenter-change.ts';
import type { JoiningOrderer } from './joining-folder.ts';

/** `unit`: systemd runs the orderers as `docs/operations.md` says. `unknown`: no orderer reports it. */
type Layout = 'unit' | 'other' | 'unknown';

/** Where the orderer runs, for a message. */
export function placeOf(survey: Survey, id: number): string {
  const endpoint = findEndpoints(survey)[id];
  return endpoint ? ` on its machine (${endpoint})` : ' on its machine';
}

export function layoutOf(installations: readonly InstallationJson[], id?: number): Layout {
  const installation = installations.find((found) => found.id === id) ?? installations[0];
  if (installation) return unitOrdererOf(installation.folder) === undefined ? 'other' : 'unit';
  // Orderers of earlier versions do not report their folders. The manual puts the certificate here.
  const certificate = findNetwork()?.tls?.settings.certificateFile;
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

/** Brings the folder of a new orderer from this machine to its own, and starts it. `api`: its URL. */
function installSteps(layout: Layout, folder: string, id: number, api: string): string[] {
  const { hostname } = new URL(api);
  const host = withoutBrackets(hostname);
  const files = [...sharedFiles(dirname(folder)), folder];
  if (layout === 'unit') {
    const archive = `orderer${id}.tgz`;
    const names = files.map((file) => basename(file)).join(' ');
    return [
      step(
        `Pack the folder of orderer ${id}, and move ${archive} to ${host}:`,
        `(umask 077; tar -czf ${archive} -C ${quoteForShell(dirname(folder))} ${names})`,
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
  if (isOwnAddress(host)) return [start(quoteForShell(folder))];
  const copy = step(
    `Copy the folder of orderer ${id} and the files of the network to its machine. Move an earlier orderer${id} out of the way first:`,
    `ssh ${host} mkdir -p verbatim`,
    `scp -rp ${files.map(quoteForShell).join(' ')} ${hostname}:verbatim/`,
  );
  return [copy, start(`verbatim/${basename(folder)}`)];
}

/** The folder of an orderer on its machine, for a command. */
export function folderAt(installations: readonly InstallationJson[], id: number): string {
  const reported = installations.find((found) => found.id === id)?.folder;
  if (reported !== undefined) return quoteForShell(reported);
  return layoutOf(installations) === 'unit' ? unitFolder(id) : `<the folder of orderer ${id}>`;
}

/** Time for an orderer that was started just now to respond. */
const startTimeoutMs = 30_000;

/** Throws a Failure with the steps on other machines that the orderer needs before it can join. */
export async function requireInstalled(
  survey: Survey,
  orderer: JoiningOrderer,
  mayBeStarting: boolean,
): Promise<void> {
  const { id } = orderer.member;
  if (isListed(survey.config, orderer.member)) return;
  const isStarting = watchStarts();
  const problem = await waitOut(
    mayBeStarting ? startTimeoutMs : 0,
    () => checkNewOrderer(orderer),
    {
      isShown: true,
      isStarting: () => isStarting([orderer.url]),
    },
  );
  if (problem === undefined && findWithoutAddress(survey, orderer).length === 0) return;
  const steps = [
    ...stepsForOthers(survey, orderer),
    ...(problem === undefined ? [] : stepsToInstall(survey, orderer)),
    'Run this command again. It adds the orderer to the channel.',
  ];
  const state = problem ?? `Other orderers do not know the address of orderer ${id}.`;
  const list = listSteps(steps, layoutOf(survey.installations, id));
  throw new Failure('unfinished', `${state} The channel is not changed yet.\n${list}`);
}

/** Undefined if the new orderer responds, and proves that it holds its key. */
async function checkNewOrderer({ member, url }: JoiningOrderer): Promise<string | undefined> {
  const silent = `Orderer ${member.id} does not respond at ${url} yet.`;
  const cluster = await fetchCluster(url).catch(() => undefined);
  if (cluster === undefined) return silent;
  if (cluster.role !== 'following') return `Another orderer responds at ${url}. Stop it first.`;
  const report = await fetchReport(url);
  if (report.kind === 'silent') return silent;
  if (report.kind === 'unsupported') {
    // The change needs a quorum without the new orderer in any case.
    console.error(`The key of orderer ${member.id} is not checked: ${report.why}.`);
    return undefined;
  }
  if (holdsKey(report.installation, member)) return undefined;
  return `The orderer at ${url} does not hold the new key of orderer ${member.id}: ${describeMissingKey(report.installation)}.`;
}

/** The running members that would not find the new orderer. */
function findWithoutAddress(
  { installations }: Survey,
  { member: { id }, addresses, hasNewAddress }: JoiningOrderer,
): InstallationJson[] {
  // An unchanged address is not compared, because each orderer may use another name for the same machine.
  const isWrong = (list: InstallationJson['addresses'], address: string | undefined): boolean =>
    list[id] === undefined || (hasNewAddress === true && list[id] !== address);
  return installations.filter(
    (other) =>
      other.id !== id &&
      (isWrong(other.addresses, addresses.transport) ||
        (Object.keys(other.fallback).length > 0 && isWrong(other.fallback, addresses.fallback))),
  );
}

/** The steps that give the other orderers the addresses of a new one, if they lack them. */
export function stepsForOthers(survey: Survey, orderer: JoiningOrderer): string[] {
  const {
    member: { id },
    addresses,
    hasNewAddress,
  } = orderer;
  const others = findWithoutAddress(survey, orderer);
  // These do not report their addresses, and may not have the command.
  const unchecked = survey.config.consenters
    .map((member) => member.id)
    .filter((other) => other !== id && hasNewAddress !== false)
    .filter((other) => !survey.installations.some((found) => found.id === other));
  const command = `verbatim network address ${id} ${addressFlags(addresses)}`;
  const commands = others.map(({ folder }) =>
    unitOrdererOf(folder) === undefined ? `${command} --home ${quoteForShell(folder)}` : command,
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

export function stepsToInstall(
  { installations }: Survey,
  { folder, member: { id }, url }: JoiningOrderer,
): string[] {
  if (existsSync(ordererKeyFile(folder)))
    return installSteps(layoutOf(installations, id), folder, id, url);
  return [
    `Install and start the copy of ${folder}, whose key is no longer here. If the copy is lost, move that folder to another place, and begin again.`,
  ];
}
