/**
 * Measures failover: kills or suspends the primary under load, repeatedly, and waits until the
 * other orderers certify a new transaction.
 */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../api/client/client.ts';
import type { ClusterJson } from '../../api/json-types.ts';
import { apiPort, apiUrl, clientMsp, keyFile, type Network } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Failure } from '../../cli/terminal/failure.ts';
import { signerFromPem } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { showProgress } from '../harness/progress.ts';
import type { PreparedRequest } from '../harness/request-sender.ts';
import { type CertifiedLists, EnvelopeGenerator } from './envelope-generator.ts';
import { createSubmissionSender, prepareSubmission } from './submissions.ts';

/** Maximum time until all orderers vote again. */
const readyTimeoutMs = 60_000;
/**
 * Under load, reported heights differ by some blocks. An orderer that is further behind cannot vote
 * yet.
 */
const heightDifferenceMax = 16;
/** Maximum random delay before a fault, so that faults occur at any moment of periodic work. */
const faultDelayMsMax = 500;

/**
 * `kill`: SIGKILL, and a restart after the measurement. `stop`: SIGSTOP, and SIGCONT after the
 * measurement.
 */
export type Fault = 'kill' | 'stop';

export type FailoverResult = {
  /**
   * For each fault, the time until a transaction that was submitted after it was certified at
   * another orderer, ms.
   */
  readonly durationsMs: readonly number[];
  /** The submitted transactions. */
  readonly certifiedLists: CertifiedLists;
};

export async function failPrimaries(
  network: Network,
  fault: Fault,
  times: number,
): Promise<FailoverResult> {
  const signer = signerFromPem(readFileSync(keyFile(network.home, 'client'), 'utf8'));
  const creator = serializedIdentity(clientMsp, signer.publicKeyPem);
  const { channel } = network;
  const envelopes = new EnvelopeGenerator({ channel, creator, size: 300, perList: 1, signer });
  const submission = prepareSubmission(envelopes.createList());
  const durationsMs: number[] = [];
  const certifiedNumbers: number[] = [];
  while (durationsMs.length < times) {
    const lastDuration = durationsMs.at(-1)?.toFixed(0) ?? '–';
    showProgress(`Primary ${durationsMs.length + 1} of ${times}   last ${lastDuration} ms`);
    await waitUntilAllVote(network);
    await sleep(Math.random() * faultDelayMsMax);
    const victims = selectVictims(network, await waitUntilAllVote(network));
    certifiedNumbers.push(envelopes.renewList(submission.body));
    for (const id of victims) injectFault(network, id, fault);
    durationsMs.push(await measureFailover(network, victims, submission, durationsMs.length));
    if (fault === 'kill') await supervise(network).launch(network.orderers, { detached: false });
    else for (const id of victims) supervise(network).signal(id, 'SIGCONT');
  }
  await waitUntilAllVote(network);
  return { durationsMs, certifiedLists: envelopes.certifiedLists(certifiedNumbers) };
}

/** The primary and its next successors: as many orderers as the others can tolerate to lose. */
function selectVictims({ orderers }: Network, primary: number): number[] {
  const first = orderers.indexOf(primary);
  return Array.from(
    { length: byzantineFaultModel(orderers.length).f },
    (_, i) => orderers[(first + i) % orderers.length]!,
  );
}

function injectFault(network: Network, id: number, fault: Fault): void {
  if (supervise(network).signal(id, fault === 'kill' ? 'SIGKILL' : 'SIGSTOP')) return;
  throw new Failure('failed', `Orderer ${id} exited unexpectedly.`);
}

async function measureFailover(
  network: Network,
  victims: readonly number[],
  submission: PreparedRequest,
  round: number,
): Promise<number> {
  const others = network.orderers.filter((id) => !victims.includes(id));
  const sender = createSubmissionSender([apiPort(network, others[round % others.length]!)]);
  const startMs = performance.now();
  await sender.sendUntilConfirmed(submission);
  const duration = performance.now() - startMs;
  sender.stop();
  return duration;
}

/**
 * Waits until all orderers are ready, connected, at similar heights and in one view. Returns the ID
 * of the primary.
 */
export async function waitUntilAllVote(network: Network): Promise<number> {
  const ids = network.orderers;
  const clients = ids.map((id) => new Client({ orderers: [apiUrl(network, id)] }));
  const deadline = performance.now() + readyTimeoutMs;
  await supervise(network).waitUntilReady(ids, readyTimeoutMs);
  for (;;) {
    const clusters = await Promise.all(clients.map((client) => client.cluster()));
    const heights = clusters.map(heightOf);
    const haveSimilarHeights = Math.max(...heights) - Math.min(...heights) <= heightDifferenceMax;
    if (haveSimilarHeights && clusters.every((cluster) => isVoting(cluster, clusters[0]!.view)))
      return clusters[0]!.primary;
    if (performance.now() > deadline) {
      const roles = clusters.map(({ self, role, view }) => `${self} ${role} in view ${view}`);
      throw new Failure('timeout', `The orderers did not reach one view: ${roles.join(', ')}.`);
    }
    await sleep(20);
  }
}

function heightOf({ self, members }: ClusterJson): number {
  return Number(members.find(({ id }) => id === self)?.height);
}

function isVoting({ role, view, members }: ClusterJson, expectedView: string): boolean {
  const isVoter = role === 'primary' || role === 'backup';
  return isVoter && view === expectedView && members.every(({ connected }) => connected);
}
