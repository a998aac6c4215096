/** The output of `verbatim status`: a table of the orderers, and sentences about what needs attention. */

import { escapeText } from '../../base/terminal-text.ts';
import { memberOf } from '../../ledger/config/consortium.ts';
import { expiryRemedy, expiryWarningMs } from '../../orderer/host/certificate-expiry.ts';
import type { NetworkStatus, OrdererStatus } from '../status/orderer-states.ts';
import { describeProviders } from '../supervisor/orderer-state.ts';
import { describeFaultModel } from '../terminal/output.ts';
import { describeSentToken } from './credentials.ts';
import {
  describeExpired,
  describeSilent,
  describeWarning,
  remedyForChecks,
  remedyForLowDisk,
} from './status-remedies.ts';

type Reachable = Extract<OrdererStatus, { readonly role: unknown }>;

const freeShareMin = 0.05;

const isReachable = (state: OrdererStatus): state is Reachable => 'role' in state;

/** One correct orderer that is ready is enough, because readiness includes a voting quorum. */
export const isOrdering = ({ states, witnessCount }: NetworkStatus): boolean =>
  states.filter(({ readiness }) => readiness === 'ready').length >= witnessCount;

export function statusRows(
  states: readonly OrdererStatus[],
  config?: NetworkStatus['config'],
): object[] {
  const reachable = states.filter(isReachable);
  const hasDisks = reachable.some(({ disk }) => disk !== undefined);
  const hasTls = reachable.some(({ certificateExpires }) => certificateExpires !== undefined);
  return states.map((state) => {
    const known: Partial<Reachable> = isReachable(state) ? state : {};
    const { role, view, height, lag, transactionsPerSecond, version, protocol, disk } = known;
    const cells = {
      ...(hasDisks && { disk: disk && `${gigabytes(disk.freeBytes)} free` }),
      ...(hasTls && { certificate: known.certificateExpires?.slice(0, 10) }),
    };
    const columns = {
      role,
      view,
      height,
      lag,
      'tx/s': transactionsPerSecond,
      version: version || undefined,
      protocol,
      provider: describeProviders(known.providers),
    };
    const member = config?.consortium && { member: memberOf(config, state.id)?.name };
    const row = { id: state.id, ...member, ...columns, ...cells, readiness: state.readiness };
    return Object.fromEntries(Object.entries(row).map(([name, value]) => [name, value ?? '-']));
  });
}

/** The fault model in force, and for `hybrid` the users of the counters. */
export function faultModelNotes({ states, config }: NetworkStatus): string[] {
  if (config === undefined) return [];
  const [model, reachable] = [describeFaultModel(config.faultModel), states.filter(isReachable)];
  const users = reachable.map(({ id, counter }) => ({ id, isSameUser: counter?.isSameUser }));
  return config.faultModel.name === 'hybrid' ? [model, ...describeCounterUsers(users)] : [model];
}

/** A counter under the user of its orderer is no protection: that orderer can read its key. */
export function describeCounterUsers(
  counters: readonly { readonly id: number; readonly isSameUser: boolean | undefined }[],
): string[] {
  const describe = (isSameUser: boolean | undefined, text: string): string[] => {
    const ids = counters.filter((counter) => counter.isSameUser === isSameUser).map(({ id }) => id);
    return ids.length > 0 ? [`Counters ${text}: ${ids.join(', ')}.`] : [];
  };
  return [
    ...describe(
      true,
      'that run as the user of their orderer, and so do not protect against it',
    ).map(
      (note) =>
        `${note} Give each a user of its own (docs/fault-models.md, "The trusted counter").`,
    ),
    ...describe(false, 'that run as another user than their orderer'),
    ...describe(undefined, 'whose user is not known'),
  ];
}

/** Each failure with its remedy. Empty if there is none. */
export function statusNotes(status: NetworkStatus, nowMs: number): string[] {
  const { states, config, doubt } = status;
  const few = states.some(({ readiness }) => readiness === 'ready')
    ? 'too few orderers say that they are ready'
    : 'no orderer that responds is ready';
  const reachable = states.filter(isReachable);
  const notAsked = states.filter(({ readiness }) => readiness === 'not asked').map(({ id }) => id);
  const notes = [
    ...(isOrdering(status) ? [] : [`Ordering has stopped: ${few}. See the remedies below.`]),
    ...describeUnreachable(status),
    ...reachable.flatMap((state) => notesOf(state, config, nowMs)),
    ...describeRefusedVersions(reachable, config),
    // The clients of a member are its own matter.
    ...(config?.consortium ? [] : describeClientLists(reachable)),
    ...(reachable.some(({ clientsDigest }) => clientsDigest)
      ? describeSentToken(config?.kind === 'fabric')
      : []),
    ...(doubt
      ? [
          `The members and settings are not confirmed: ${doubt.replace(/\.$/, '')}. Start the orderers that are down, and name all in VERBATIM_API.`,
        ]
      : []),
    ...(notAsked.length > 0
      ? [
          `The orderers ${notAsked.join(', ')} were not asked. Add their URLs to VERBATIM_API, separated by commas.`,
        ]
      : []),
  ];
  // Parts of the notes are texts of the orderers.
  return notes.map(escapeText);
}

function describeUnreachable({ states, config }: NetworkStatus): string[] {
  const unreachable = states.filter(({ readiness }) => readiness === 'unreachable');
  // An orderer whose certificate has expired runs, and votes.
  const expired = unreachable.flatMap(({ id, why }) =>
    why === undefined ? [] : describeExpired(id, why),
  );
  const ids = unreachable.flatMap(({ id, why }) => (why === undefined ? id : []));
  if (ids.length === 0) return expired;
  const hasQuorum = states.length - ids.length >= (config?.faultModel.quorum ?? 0);
  return [...expired, describeSilent(ids, hasQuorum, config)];
}

function notesOf(state: Reachable, config: NetworkStatus['config'], nowMs: number): string[] {
  const { id, why, failedChecks = [], warnings = [], disk, certificateExpires } = state;
  // Earlier versions have no such warning.
  const leftMs = warnings.some(({ code }) => code === 'certificate-expiry')
    ? Number.POSITIVE_INFINITY
    : Date.parse(certificateExpires ?? '') - nowMs;
  const isDiskLow =
    disk !== undefined && Number(disk.freeBytes) < freeShareMin * Number(disk.totalBytes);
  return [
    state.readiness !== 'ready' &&
      `Orderer ${id} is not ready: ${why ?? state.readiness}. ${remedyForChecks(failedChecks, config)}`,
    ...warnings.map((each) => describeWarning(id, each)),
    leftMs <= expiryWarningMs &&
      `Orderer ${id}: One of its certificates ${leftMs > 0 ? 'expires' : 'expired'} at ${certificateExpires}. ${expiryRemedy}`,
    isDiskLow &&
      `Orderer ${id}: Its disk has ${gigabytes(disk.freeBytes)} free, of ${gigabytes(disk.totalBytes)}. ${remedyForLowDisk(config)}`,
  ].filter((note) => note !== false);
}

/** An earlier version does not report a later setting, and cannot report why the others refuse it. */
function describeRefusedVersions(
  states: readonly Reachable[],
  config: NetworkStatus['config'],
): string[] {
  const inForce = (['hardened', 'proofs', 'strictBlocks', 'fastPath'] as const).filter(
    (name) => config?.settings[name],
  );
  return states.flatMap((state) => {
    const unknown = inForce.find((name) => state[name] === undefined);
    return unknown === undefined
      ? []
      : `Orderer ${state.id} runs an earlier version, which cannot take part in a channel with the setting ${unknown}. Upgrade it, or switch the setting off.`;
  });
}

function describeClientLists(states: readonly Reachable[]): string[] {
  // Earlier versions report neither their clients nor warnings.
  const reporting = states.filter(({ warnings }) => warnings !== undefined);
  const digests = new Set(reporting.map(({ clientsDigest }) => clientsDigest));
  if (digests.size < 2) return [];
  const groups = [...digests].map((digest) => {
    const ids = reporting
      .filter(({ clientsDigest }) => clientsDigest === digest)
      .map(({ id }) => id);
    return `${digest === undefined ? 'no list' : `list ${digest.slice(0, 8)}`} at ${ids.join(', ')}`;
  });
  return [
    `The orderers have different clients (${groups.join('; ')}). Copy the right clients.json to each, and give all the same api.access.`,
  ];
}

const gigabytes = (bytes: string): string => `${(Number(bytes) / 1e9).toFixed(1)} GB`;
