/** `verbatim network restart` for orderers on other machines. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProblemError, request } from '../../api/client/request.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { approveRestart } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { toHex } from '../../ledger/text.ts';
import { type ChannelAccess, fetchConfig, findAdministrator } from '../channel/config-change.ts';
import { requestFailure } from '../client/connection.ts';
import {
  describeMissingKey,
  findResponders,
  holdsKey,
  type Responder,
  urlsOf,
} from '../client/installations.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { unitHome, unitName } from '../machine/unit.ts';
import { networkHome, ordererHome } from '../network/home.ts';
import { exitCodes, Failure } from '../terminal/failure.ts';
import { recordAddresses } from './addresses.ts';
import { createRemoteFolder, type JoiningOrderer, readJoining } from './joining-folder.ts';
import { isListed } from './members.ts';
import { stepsForOthers, stepsToInstall } from './remote-join.ts';
import {
  findConsenter,
  openRemoteChannel,
  type RemoteChannel,
  waitUntilReadyAt,
} from './remote-members.ts';
import { layoutOf, listSteps, type RemoteResult, step } from './remote-steps.ts';
import {
  createRestartBlock,
  describeRisks,
  type RestartOptions,
  restartFile,
  type Survivor,
  waitForCommonHeight,
} from './restart.ts';

/** Time for orderers that were started just now to respond. */
const startTimeoutMs = 20_000;
const requestTimeoutMs = 10_000;

/**
 * Signs the restart block, and hands it to the orderers that are left. Creates folders for new
 * orderers in place of lost ones. Returns the steps that remain on other machines.
 */
export async function restartRemote(
  access: ChannelAccess,
  { lost, isDryRun }: RestartOptions,
): Promise<RemoteResult> {
  const { adminKey } = access;
  const { survivors, total } = await findSurvivors(access, lost);
  const urls = survivors.map(({ url }) => url);
  const number = await waitForCommonHeight(survivors, total);
  // Only now: the survivors may have fetched a newer config meanwhile.
  const channel = await openRemoteChannel({ ...access, urls });
  requireKeys(channel, survivors);
  const responding = channel.responders.map(({ id }) => id).filter((id) => lost.includes(id));
  console.error(describeRisks(number, lost, responding));
  if (isDryRun) return { isDone: true, message: 'The channel was not changed.' };
  const joining: JoiningOrderer[] = [];
  for (const id of lost) joining.push(await prepareReplacement(channel, id, number));
  const members = joining.map(({ member }) => member);
  const block = await createRestartBlock(urls, number, adminKey, members);
  const file = join(networkHome(), restartFile);
  await mkdir(networkHome(), { recursive: true, mode: 0o700 });
  await writeDurably(file, block);
  const isHandedOver = await handOver(channel, survivors, block);
  for (const { member, addresses, hasNewAddress } of joining)
    if (hasNewAddress) await recordAddresses(networkHome(), member.id, addresses);
  const layout = layoutOf(channel.known.installations);
  const steps = [
    ...(isHandedOver ? [] : stepsWithFile(file, layout === 'unit')),
    ...joining.flatMap((orderer) => [
      ...stepsForOthers(channel, orderer),
      ...stepsToInstall(channel, orderer),
    ]),
  ];
  const result = `Ordering continues with block ${number}, which the administrator has signed`;
  if (steps.length > 0) {
    const list = listSteps([...steps, '`verbatim status` shows when all are ready.'], layout);
    return { isDone: true, message: `${result}, after these steps:\n${list}` };
  }
  for (const { id, url } of survivors) await waitUntilReadyAt(url, id);
  return { isDone: true, message: `${result}. All orderers are ready.` };
}

/** Waits until all members respond that are not lost. Any of them may have the newest block. */
async function findSurvivors(
  access: ChannelAccess,
  lost: readonly number[],
): Promise<{ readonly survivors: readonly Survivor[]; readonly total: number }> {
  const deadline = performance.now() + startTimeoutMs;
  for (let previous = ''; ; await sleep(200)) {
    const isLate = performance.now() > deadline;
    const config = await fetchConfig(access.urls).catch((error) => {
      if (isLate || !isUnreachable(error)) throw error;
    });
    let problem = 'No orderer responds.';
    if (config !== undefined) {
      findAdministrator(config, access.adminKey);
      for (const id of lost) findConsenter(config, id);
      const left = config.consenters.filter(({ id }) => !lost.includes(id));
      if (left.length === 0)
        throw new Failure('usage', 'At least one orderer must be left: it has the chain.');
      const survivors = await findResponders(access.urls, left);
      const silent = left.filter(({ id }) => !survivors.some((found) => found.id === id));
      if (silent.length === 0) return { survivors, total: config.consenters.length };
      problem = silent.map((member) => describeSilent(member, survivors)).join(' ');
      const all = [...lost, ...silent.map(({ id }) => id)].sort((a, b) => a - b).join(' ');
      const remedy = `An orderer that is left may have the newest block: start it, or add its URL to VERBATIM_API. If it is lost for good: \`verbatim network restart --replace ${all}\`.`;
      if (isLate) throw new Failure('timeout', `${problem} ${remedy} Nothing was changed.`);
    }
    if (problem !== previous) console.error(`${problem} Waiting up to ${startTimeoutMs / 1000} s.`);
    previous = problem;
  }
}

const isUnreachable = (error: unknown): boolean =>
  (requestFailure(error) as Failure).exitCode === exitCodes.unreachable;

function describeSilent(member: ConsenterEntry, others: readonly Responder[]): string {
  const [url] = urlsOf(member, others);
  return `Orderer ${member.id} does not respond as a member${url ? ` at ${url}` : ''}.`;
}

/** An orderer reads its key again when the restart block begins an epoch. */
function requireKeys({ config, known }: RemoteChannel, survivors: readonly Survivor[]): void {
  for (const { id } of survivors) {
    const installation = known.installations.find((found) => found.id === id);
    if (installation === undefined || holdsKey(installation, findConsenter(config, id))) continue;
    throw new Failure(
      'failed',
      `Orderer ${id} lacks its key: ${describeMissingKey(installation)}. Nothing was changed.`,
    );
  }
}

/** The new orderer in place of a lost one. `number`: that of the restart block. */
async function prepareReplacement(
  { config, known }: RemoteChannel,
  id: number,
  number: number,
): Promise<JoiningOrderer> {
  const earlier = readJoining(ordererHome(networkHome(), id), id);
  // If blocks were ordered since an earlier command listed its key, that orderer is the lost one.
  const isUnused = earlier && (!isListed(config, earlier.member) || config.block === number - 1);
  if (isUnused) return earlier;
  const options = { ...known, isReplacement: true, command: 'restart' } as const;
  return createRemoteFolder(networkHome(), id, options, async () => {});
}

/**
 * Announces the block to all survivors, then appends it: one that gets it from another orderer
 * before the announcement would not vote. False if some accept it only as a file.
 */
async function handOver(
  { access, config, known }: RemoteChannel,
  survivors: readonly Survivor[],
  block: Uint8Array,
): Promise<boolean> {
  const challengeOf = (id: number): string | undefined =>
    known.installations.find((found) => found.id === id)?.restartChallenge;
  if (!survivors.every(({ id }) => challengeOf(id))) return false;
  const { signer } = findAdministrator(config, access.adminKey);
  for (const survivor of survivors) {
    const challenge = Buffer.from(challengeOf(survivor.id)!, 'hex');
    const approval = toHex(approveRestart(nodeCrypto, signer, block, challenge));
    await postBlock(survivor, `?approval=${approval}`, block);
  }
  await Promise.all(survivors.map((survivor) => postBlock(survivor, '', block)));
  return true;
}

async function postBlock({ id, url }: Survivor, query: string, body: Uint8Array): Promise<void> {
  const signal = AbortSignal.timeout(requestTimeoutMs);
  try {
    await request(`${url}/v1/restart${query}`, { type: 'application/octet-stream', body, signal });
  } catch (error) {
    const isRejected = error instanceof ProblemError;
    throw new Failure(
      isRejected ? 'rejected' : 'unreachable',
      `Orderer ${id} at ${url}: ${isRejected ? error.message : 'No response.'} The restart is unfinished: run the same command again.`,
    );
  }
}

/** For orderers of earlier versions. One that gets the block from another orderer does not vote. */
function stepsWithFile(file: string, isUnit: boolean): string[] {
  const copy = `Copy ${file} into the folder of each orderer that is left, beside its orderer.json`;
  if (!isUnit) return ['Stop all orderers.', `${copy}.`, 'Start them.'];
  return [
    step('Stop all orderers:', `systemctl stop ${unitName('<i>')}`),
    step(`${copy}:`, `install -o verbatim ${restartFile} ${unitHome}/orderer<i>/`),
    step('When all are stopped, start them:', `systemctl start ${unitName('<i>')}`),
  ];
}
