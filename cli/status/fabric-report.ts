/** What `verbatim fabric network status` says below its table, from the answers of the admin ports. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { readPemFiles } from '../../fabric/settings/msp-folder.ts';
import { earliestExpiryMs } from '../../orderer/files/certificate-check.ts';
import { describeExpiry } from '../../orderer/host/certificate-expiry.ts';
import { administratorFolder, type FabricNetwork, ordererFolder } from '../fabric/home.ts';
import { type FabricState, fetchFabricState, sortByFrequency } from '../fabric/orderers.ts';
import { readAdminTls } from '../fabric/participation.ts';
import { faultModelIn } from '../machine/network-file.ts';
import { describeFaultModel } from '../terminal/output.ts';
import { diagnose, type Finding, type Report } from './diagnosis.ts';
import { renewCertificate, type Site } from './remedies.ts';
import { findMissingSettings, findSharedUsers } from './report.ts';

type State = FabricState & { readonly id: number };

/** The fault model that most orderers report, or else the one that was recorded here; then the diagnosis. */
export async function describeFabricStatus(network: FabricNetwork): Promise<string[]> {
  const { home, hosts, orderers } = network;
  const fetchState = async (id: number) => ({ id, ...(await fetchFabricState(network, id)) });
  const states = await Promise.all(orderers.map(fetchState));
  const recorded = faultModelIn(network);
  const [model = recorded] = sortByFrequency(states.flatMap(({ faultModel }) => faultModel ?? []));
  const hasFiles = hosts ? undefined : (id: number) => existsSync(ordererFolder(home, id));
  const site: Site = { kind: 'fabric', mayChange: true, hasFiles };
  // An orderer that lags may have an earlier config.
  const ready = states.filter(({ state }) => state === 'ready');
  const highest = Math.max(...ready.map(({ height = 0 }) => height));
  const lacking = ready.find(({ height, hardened }) => height === highest && !hardened);
  const findings = [
    ...findOwnExpiries(administratorFolder(home)),
    ...(lacking ? findMissingSettings(lacking, site) : []),
    ...findSharedUsers(model, states, site),
  ];
  const counts = { quorum: recorded.quorum, weakQuorum: recorded.b + 1 };
  const lines = diagnose({ site, reports: states.map(reportOf), findings, ...counts });
  return [describeFaultModel(model), '', ...lines];
}

export function reportOf({ id, state, expiry, failures, isOpening, warnings }: State): Report {
  if (state === 'ready') return { id, failures: {}, warnings };
  if (expiry !== undefined) return { id, failures: { expired: expiry } };
  if (state === 'unreachable' || state === 'not joined') return { id, failures: { [state]: '' } };
  // An orderer reports its checks only for an open channel in which it is a consenter.
  const known = failures ?? { [isOpening ? 'channel' : 'consenter']: '' };
  return { id, failures: { ...known, other: '' }, warnings };
}

/** No orderer knows the administrator's certificates in advance, and nothing can be changed without them. */
function findOwnExpiries(folder: string): Finding[] {
  const certificates = {
    'TLS certificate': attempt(() => readAdminTls(join(folder, 'tls')).cert),
    identity: attempt(() => readPemFiles(join(folder, 'msp/signcerts'))[0]),
  };
  return Object.entries(certificates).flatMap(([kind, pem]) => {
    const expiresAtMs = pem && attempt(() => earliestExpiryMs(pem.toString()));
    const name = `${kind} of the administrator`;
    const expiry = expiresAtMs && describeExpiry({ name, expiresAtMs });
    return expiry ? { text: `The ${expiry} (${folder}).`, step: renewCertificate } : [];
  });
}
