/** Checks a new orderer on another machine, and lists the steps that it still needs. */

import { existsSync } from 'node:fs';
import type { InstallationJson } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import type { Survey } from '../channel/administration.ts';
import { describeMissingKey, fetchReport, holdsKey } from '../client/installations.ts';
import { ordererKeyFile } from '../network/create-network.ts';
import { fetchCluster } from '../network/health.ts';
import { watchStarts } from '../network/starting-orderers.ts';
import { waitOut } from '../terminal/progress.ts';
import { isListed } from './consenter-change.ts';
import type { JoiningOrderer } from './joining-folder.ts';
import { addressSteps, installSteps, layoutOf, listSteps } from './remote-steps.ts';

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

/** The steps that give the other members the addresses of a new orderer, if they lack them. */
export function stepsForOthers(survey: Survey, orderer: JoiningOrderer): string[] {
  const { id } = orderer.member;
  const unchecked = survey.config.consenters
    .map((member) => member.id)
    .filter((other) => other !== id && orderer.hasNewAddress !== false)
    .filter((other) => !survey.installations.some((found) => found.id === other));
  return addressSteps(id, orderer.addresses, findWithoutAddress(survey, orderer), unchecked);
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
