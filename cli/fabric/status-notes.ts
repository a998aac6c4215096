/** The failures and warnings that `verbatim fabric network status` lists below its table, each with its remedy. */
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { escapeText } from '../../base/terminal-text.ts';
import { readPemFiles } from '../../fabric/settings/msp-folder.ts';
import { earliestExpiryMs } from '../../orderer/files/certificate-check.ts';
import { describeExpiry, expiryRemedy } from '../../orderer/host/certificate-expiry.ts';
import { describeSilent, describeWarning, remedyForChecks } from '../client/status-remedies.ts';
import { faultModelIn } from '../machine/network-file.ts';
import { administratorFolder, type FabricNetwork } from './home.ts';
import type { FabricState } from './orderers.ts';
import { readAdminTls } from './participation.ts';

type Report = FabricState & { readonly id: number };

const fabric = { kind: 'fabric' } as const;

/** `states`: in the order of the network's orderers. */
export function failureNotes(network: FabricNetwork, states: readonly FabricState[]): string[] {
  const folder = administratorFolder(network.home);
  const tls = attempt(() => readAdminTls(join(folder, 'tls')));
  const reports = states.map((state, index) => ({ ...state, id: network.orderers[index]! }));
  const [identity] = attempt(() => readPemFiles(join(folder, 'msp/signcerts'))) ?? [];
  return [
    ...describeOwnExpiry('TLS certificate of the administrator', tls?.cert, folder),
    ...describeOwnExpiry('identity of the administrator', identity, folder),
    ...describeFailures(reports, faultModelIn(network).quorum),
  ];
}

/** No orderer knows the administrator's certificates in advance, and none can be changed without them. */
function describeOwnExpiry(name: string, pem: Buffer | undefined, folder: string): string[] {
  const expiresAtMs = pem && attempt(() => earliestExpiryMs(pem.toString()));
  const expiry = expiresAtMs && describeExpiry({ name, expiresAtMs });
  return expiry ? [`The ${expiry} (${folder}). ${expiryRemedy}`] : [];
}

export function describeFailures(reports: readonly Report[], quorum: number): string[] {
  const silent = reports
    .filter(({ state, deadEnd }) => state === 'unreachable' && !deadEnd)
    .map(({ id }) => id);
  const notes = [
    ...(silent.length > 0
      ? [describeSilent(silent, reports.length - silent.length >= quorum, fabric)]
      : []),
    ...reports.flatMap((report) => [
      ...describeFailure(report),
      ...(report.warnings ?? []).map((warning) => describeWarning(report.id, warning)),
    ]),
  ];
  // Parts of the notes are texts of the orderers.
  return notes.map(escapeText);
}

function describeFailure({ id, state, deadEnd, failedChecks, isOpening }: Report): string[] {
  if (deadEnd !== undefined) return [deadEnd];
  if (state === 'ready' || state === 'unreachable') return [];
  if (state === 'not joined')
    return [`Orderer ${id} has not joined the channel. Run \`verbatim fabric network\`.`];
  // An orderer reports its checks only for an open channel in which it is a consenter.
  const checks = failedChecks ?? [isOpening ? 'channel' : 'consenter'];
  return [`Orderer ${id} is ${state}. ${remedyForChecks(checks, fabric)}`];
}
