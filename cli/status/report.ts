/** What `verbatim status` and `verbatim network status` say below their tables, from the answers of the REST interface. */

import { existsSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import { expiryWarningMs } from '../../orderer/host/certificate-expiry.ts';
import { findOwnAnchor } from '../client/anchors.ts';
import { channelOfUrl } from '../client/connection.ts';
import { sendsOrdinaryToken } from '../client/credentials.ts';
import { findExpiredCertificate } from '../client/expired-certificates.ts';
import { listChannels } from '../network/channels.ts';
import { findAddedChannels, networkHome } from '../network/home.ts';
import { describeRisk, type Settings } from '../network/recommended-settings.ts';
import { restartRecordOf } from '../restart/signed-restart.ts';
import { enumerate } from '../terminal/output.ts';
import {
  describeOrderers,
  diagnose,
  type Finding,
  formatFinding,
  isOrdering,
  type Observation,
  type Report,
} from './diagnosis.ts';
import { findDifferentChannels, findRemoval } from './governance.ts';
import { isReachable, type NetworkStatus, type OrdererStatus } from './orderer-states.ts';
import {
  atOwnOrderer,
  findSite,
  freeDisk,
  hardenChannel,
  renewCertificate,
  renewToken,
  run,
  type Site,
} from './remedies.ts';
import { gigabytes } from './table.ts';

const freeShareMin = 0.05;
const channelsNamedMax = 3;

export function observe(status: NetworkStatus): Observation {
  const { states, config, witnessCount, survey } = status;
  const isOwnNetwork = survey
    ? attempt(() => findOwnAnchor(survey.root.channel))?.history === survey.root.history
    : !process.env['VERBATIM_API'];
  return {
    site: findSite(config, isOwnNetwork),
    reports: states.map((state) => reportOf(state, status)),
    quorum: config?.faultModel.quorum ?? 0,
    weakQuorum: witnessCount,
  };
}

function reportOf(state: OrdererStatus, { answers, config }: NetworkStatus): Report {
  const { id } = state;
  if (!isReachable(state))
    return { id, failures: state.why ? { expired: state.why } : { [state.readiness]: '' } };
  const { status, checks } = answers.get(id)!.health;
  if (status === 'pass') return { id, failures: {}, warnings: state.warnings };
  const failed = Object.entries(checks).filter(([, check]) => check.status === 'fail');
  // An earlier version does not report a later setting, and cannot report why the others refuse it.
  const isOutdated = (['hardened', 'proofs', 'strictBlocks', 'fastPath'] as const).some(
    (name) => config?.settings[name] && state[name] === undefined,
  );
  const failures = Object.fromEntries(failed.map(([name, { hint = '' }]) => [name, hint]));
  const other = isOutdated ? { outdated: '' } : { other: state.why ?? '' };
  return { id, failures: { ...failures, ...other }, warnings: state.warnings };
}

/** The diagnosis with its next step. */
export async function describeStatus(status: NetworkStatus): Promise<string[]> {
  const { states, config, survey, doubt, answers } = status;
  const seen = observe(status);
  const { site } = seen;
  const removal = survey && findRemoval(survey.config);
  if (removal) return formatFinding(removal);
  if (survey && !isOrdering(seen) && existsSync(restartRecordOf('orderer')(survey.config).file))
    return formatFinding({
      text: 'Ordering has stopped. Your orderer has stopped voting for a chain restart, which is not finished.',
      step: 'run `verbatim consortium restart p` with the newest copy of that proposal. It says who is next',
    });
  const reachable = states.filter(isReachable);
  // The warnings of such an orderer name single files, and copying those would only hide the loss.
  const lost = reachable.filter(({ id }) => site.hasFiles?.(id) === false);
  const end = 'end the process that has its folder among its arguments';
  const [loss] = findingAbout(
    site,
    lost,
    'is still running, but its key is gone from the disk',
    end,
  );
  if (loss) return formatFinding(loss);
  const channel = channelOfUrl([...answers.values()][0]?.url ?? '');
  const unconfirmed = {
    text: `The config is not confirmed: ${doubt?.replace(/\.$/, '')}.`,
    step: 'name all orderers in VERBATIM_API, separated by commas',
  };
  const token = {
    text: 'Each orderer gets the token of this command line, and could use it at the others.',
    step: renewToken(site),
  };
  const hasClients = reachable.some(({ clientsDigest }) => clientsDigest);
  const findings = [
    ...(doubt ? [unconfirmed] : []),
    ...(channel === undefined ? await findStoppedChannels(status, site) : []),
    ...(survey ? await findDifferentChannels(survey) : []),
    ...findScarcities(states, site, Date.now()),
    // The clients of a member are its own matter.
    ...(site.kind === 'consortium' ? [] : findDifferentClients(states)),
    ...(config ? findMissingSettings(config.settings, site, channel) : []),
    ...(hasClients && sendsOrdinaryToken(site.kind === 'fabric') ? [token] : []),
    ...(config ? findSharedUsers(config.faultModel, reachable, site) : []),
  ];
  return diagnose({ ...seen, findings });
}

/** For the case that no orderer responds at these URLs, which are given by the orderers' numbers. */
export async function describeSilence(urls: ReadonlyMap<number, string>, quorum: number) {
  const reportOf = async ([id, url]: readonly [number, string]): Promise<Report> => {
    const expired = await findExpiredCertificate(url);
    return { id, failures: expired ? { expired } : { unreachable: '' } };
  };
  const reports = await Promise.all([...urls].map(reportOf));
  return diagnose({ site: findSite(undefined, true), reports, quorum, weakQuorum: 1 });
}

/** Only channels that this machine or the config knows count, so that a liar cannot invent one. */
async function findStoppedChannels(status: NetworkStatus, site: Site): Promise<Finding[]> {
  const names =
    status.config?.consortium?.channels.map(({ name }) => name) ??
    (site.mayChange ? findAddedChannels(networkHome()) : []);
  // The cause for which an orderer is not ready in the first channel usually holds in all.
  const asked = [...status.answers].filter(([, { health }]) => health.status === 'pass');
  const findIn = async ([id, { url }]: (typeof asked)[number]) => {
    const joined = names.length > 0 && (await listChannels(url).catch(() => undefined));
    if (!joined) return [];
    const isReady = new Map(joined.map(({ name, ready }) => [name, ready]));
    const failed = names.filter((name) => !isReady.get(name));
    return failed.map((name) => ({ id, name, isJoined: isReady.has(name) }));
  };
  const found = (await Promise.all(asked.map(findIn))).flat();
  if (found.length === 0) return [];
  const ids = [...new Set(found.map(({ id }) => id))].sort((a, b) => a - b);
  const failed = [...new Set(found.map(({ name }) => name))];
  const more = failed.splice(channelsNamedMax).length;
  const list = enumerate([...failed, ...(more > 0 ? [`${more} more`] : [])]);
  const { name, isJoined } = found[0]!;
  const step =
    isJoined || site.kind !== 'owner'
      ? `run \`verbatim status --channel ${name}\``
      : run(site, `network channels add ${name}`);
  return [{ text: describeOrderers(site, ids, `is not ready in further channels: ${list}`), step }];
}

/** Disks that are nearly full, and certificates that expire at orderers whose version has no warning for that. */
function findScarcities(states: readonly OrdererStatus[], site: Site, nowMs: number) {
  const reachable = states.filter(isReachable);
  const full = reachable.filter(
    ({ disk }) => disk && Number(disk.freeBytes) < freeShareMin * Number(disk.totalBytes),
  );
  const expiring = reachable.filter(
    ({ warnings, certificateExpires = '' }) =>
      !warnings?.some(({ code }) => code === 'certificate-expiry') &&
      Date.parse(certificateExpires) - nowMs <= expiryWarningMs,
  );
  const free = full[0]?.disk && gigabytes(full[0].disk.freeBytes);
  return [
    ...findingAbout(site, full, `has little room left on disk, such as ${free}`, freeDisk(site)),
    ...findingAbout(site, expiring, 'has a certificate that expires soon', renewCertificate),
  ];
}

function findingAbout(site: Site, states: readonly { id: number }[], text: string, step: string) {
  const ids = states.map(({ id }) => id);
  if (ids.length === 0) return [];
  return [{ text: describeOrderers(site, ids, text), step: atOwnOrderer(site, ids, step) }];
}

function findDifferentClients(states: readonly OrdererStatus[]): Finding[] {
  // Earlier versions report neither their clients nor warnings.
  const reporting = states.filter(isReachable).filter(({ warnings }) => warnings !== undefined);
  const digests = new Set(reporting.map(({ clientsDigest }) => clientsDigest));
  if (digests.size < 2) return [];
  const groups = [...digests].map((digest) => {
    const ids = reporting.filter((each) => each.clientsDigest === digest).map(({ id }) => id);
    return `${digest === undefined ? 'no list' : `list ${digest.slice(0, 8)}`} at ${enumerate(ids)}`;
  });
  const step = 'copy the right clients.json to each, and give all the same api.access';
  return [{ text: `The orderers have different clients: ${groups.join('; ')}.`, step }];
}

export const findMissingSettings = (settings: Settings, site: Site, channel?: string): Finding[] =>
  settings.hardened ? [] : [{ text: describeRisk(settings), step: hardenChannel(site, channel) }];

/** An orderer can read the key of a counter that runs as the same user. */
export function findSharedUsers(
  { name }: Pick<FaultModel, 'name'>,
  states: readonly { id: number; counter?: { isSameUser?: boolean | undefined } | undefined }[],
  site: Site,
): Finding[] {
  return findingAbout(
    site,
    states.filter(({ counter }) => name === 'hybrid' && counter?.isSameUser),
    'has a counter that runs as the user of its orderer, and so does not protect against it',
    'give each counter a user of its own (docs/fault-models.md, "The trusted counter")',
  );
}
