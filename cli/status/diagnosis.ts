/**
 * Makes one diagnosis and one next step out of what all orderers report. It has no I/O.
 *
 * One cause shows in many places: when two of four orderers are down, the other two report that they have no quorum, and
 * that their view change does not end. An operator who got a remedy for each of these would not know where to begin. So
 * each orderer counts with its first cause only, consequences are left out, and only the most urgent finding has a step.
 * When that is mended, `status` gives the step for the next one.
 */

import type { WarningJson } from '../../api/formats/json-types.ts';
import { enumerate } from '../terminal/output.ts';
import {
  atOwnOrderer,
  bringBack,
  renewCertificate,
  restartChain,
  type Site,
  startLocal,
} from './remedies.ts';

/** What one orderer says of itself. */
export type Report = {
  readonly id: number;
  /** Why it is not ready, by the names in `causes`. Each has the orderer's own words, which may be empty. */
  readonly failures: Readonly<Record<string, string>>;
  readonly warnings?: readonly WarningJson[] | undefined;
};

/** `step` is a clause that begins with an imperative. */
export type Finding = { readonly text: string; readonly step: string };

export type Observation = {
  readonly site: Site;
  readonly reports: readonly Report[];
  readonly quorum: number;
  /** So many orderers include a correct one. */
  readonly weakQuorum: number;
  /** What the command has found besides the reports, the most urgent first. */
  readonly findings?: readonly Finding[];
};

type Cause = {
  /** Follows the name of one orderer. */
  readonly text: string;
  /** By default, the operator of that orderer has to take this step. */
  readonly step: string | ((seen: Observation, ids: readonly number[]) => string);
};

const readLog = 'If that stays, its log has the cause';
const opening: Cause = { text: 'is still opening channels', step: `wait. ${readLog}` };

/** The most urgent first. Besides the first four, these are the names of the checks of `/readyz`. */
export const causes: Readonly<Record<string, Cause>> = {
  expired: { text: 'cannot be asked', step: renewCertificate },
  unreachable: {
    text: 'did not respond',
    step(seen, ids) {
      const left = lacksQuorum(seen, ['unreachable', 'recovering']) ? 'minority' : 'quorum';
      // Fabric's peers accept a restart block only if a quorum of orderers has signed it.
      const needed = seen.site.kind === 'fabric' ? seen.quorum : 1;
      return bringBack(
        seen.site,
        ids,
        seen.reports.length - ids.length < needed ? 'too few' : left,
      );
    },
  },
  'other network': {
    text: 'has an address at which another network answers',
    step: 'stop the orderer of that network, and start this one',
  },
  'not joined': { text: 'has not joined the channel', step: ({ site }) => startLocal(site) },
  outdated: {
    text: 'cannot take part, because an earlier version does not know a setting of the channel',
    step: 'upgrade it (docs/operations.md, "Upgrade")',
  },
  history: {
    text: 'has another chain than the others',
    step: 'choose one chain (docs/backup.md, "Two chains")',
  },
  consenter: {
    text: 'has another key than the config lists',
    step: 'repeat the command that was to add the orderer, or to change its key',
  },
  counter: {
    text: 'cannot use the trusted counter',
    step: ({ site }) =>
      site.hasFiles
        ? startLocal(site)
        : 'start the counter (docs/backup.md, "When a counter fails")',
  },
  key: {
    text: 'cannot sign',
    step: 'make the HSM reachable, or correct the PIN (docs/fabric.md, "A key in an HSM")',
  },
  recovering: {
    text: 'may have lost votes',
    step: () => 'wait until the other orderers readmit it, which takes some seconds',
  },
  stopping: { text: 'is stopping', step: 'start it again when it has exited' },
  channel: { text: 'has not opened the channel', step: `wait. ${readLog}` },
  channels: opening,
  workers: opening,
  ledger: {
    text: 'is waiting for a damaged or missing block',
    step: 'wait for a copy from another orderer. If none has one, restore a backup (docs/backup.md, "Damaged files")',
  },
  disk: {
    text: 'is waiting for a slow disk',
    step: 'find what else uses that disk, or give the orderer a faster one',
  },
  quorum: {
    text: 'is connected with too few orderers that vote',
    step: () => 'check the firewalls and the addresses of the port between the orderers',
  },
  start: { text: 'is starting', step: `wait. ${readLog}` },
  lag: {
    text: 'is behind the others',
    step: 'wait while its height rises. If it does not, check its load, the network and the MTU',
  },
  agreement: {
    text: 'is waiting for a new primary',
    step: () => 'wait. If the view keeps changing, add CPU, or raise the setting viewTimeoutMs',
  },
  progress: {
    text: 'has transactions that are not ordered',
    step: () => 'check the disks, the connections and the logs of all orderers',
  },
  // A later version may have further checks.
  other: { text: 'is not ready', step: 'read its log' },
  'not asked': {
    text: 'has no URL that this command knows',
    step: () => 'add the missing URLs to VERBATIM_API, separated by commas',
  },
};

const causeNames = Object.keys(causes);
/** An orderer with one of these causes does not vote. */
const nonVoting = causeNames.slice(1, causeNames.indexOf('disk'));
/** The other orderers show these as soon as too few vote. */
const consequences = ['quorum', 'start', 'lag', 'agreement', 'progress'];
/** The command has not heard these orderers. */
const unheard = ['expired', 'unreachable', 'other network', 'not asked'];

/** Undefined if the orderer is ready. */
function causeOf({ failures }: Report): string | undefined {
  if (Object.keys(failures).length === 0) return undefined;
  return causeNames.find((name) => Object.hasOwn(failures, name)) ?? 'other';
}

const idsWith = ({ reports }: Observation, names: readonly (string | undefined)[]): number[] =>
  reports.filter((report) => names.includes(causeOf(report))).map(({ id }) => id);

/** One correct orderer that is ready is enough, because readiness includes a voting quorum. */
export const isOrdering = (seen: Observation): boolean =>
  idsWith(seen, [undefined]).length >= seen.weakQuorum;

/** True if the orderers without these causes are too few. A liar cannot bring that about alone, nor while the channel orders. */
const lacksQuorum = (seen: Observation, names: readonly string[]): boolean =>
  !isOrdering(seen) && seen.reports.length - idsWith(seen, names).length < seen.quorum;

/** A sentence about these orderers. `text` follows the name of a single one. */
export function describeOrderers({ members }: Site, ids: readonly number[], text: string): string {
  const names = enumerate(ids.map((id) => (members ? `${id} (${members.get(id)})` : id)));
  if (ids.length === 1) return `Orderer ${names} ${text}.`;
  return `Orderers ${names} ${text.replace(/^is\b/, 'are').replace(/^has\b/, 'have')}.`;
}

export const quoteLengthMax = 600;

/** An orderer may lie. Its words must neither pass for a line of this command, nor push one off the screen. */
const quote = (words: string): string =>
  `"${words.slice(0, quoteLengthMax).replace(/\s+/g, ' ').replaceAll('"', "'")}"`;

function findFailures(seen: Observation): Finding[] {
  const { site, reports } = seen;
  return Object.entries(causes).flatMap(([name, { text, step }]) => {
    const ids = idsWith(seen, [name]);
    if (ids.length === 0 || (consequences.includes(name) && lacksQuorum(seen, nonVoting)))
      return [];
    if (name === 'recovering' && lacksQuorum(seen, [name])) {
      const why = `${text}, and too few others are left to readmit them`;
      return { text: describeOrderers(site, ids, why), step: restartChain(site) };
    }
    const first = ids.includes(site.own!) ? site.own : ids[0];
    const words = reports.find(({ id }) => id === first)!.failures[name];
    const detail = name === 'expired' ? 'The cause:' : `Orderer ${first} says:`;
    return {
      text: describeOrderers(site, ids, text) + (words ? ` ${detail} ${quote(words)}` : ''),
      step: typeof step === 'string' ? atOwnOrderer(site, ids, step) : step(seen, ids),
    };
  });
}

/** Most warnings have their own remedy, because it depends on figures that only the orderer knows. */
const stepsByWarning = new Map([
  ['file-rejected', 'correct the file; the orderer reads it while it runs'],
  ['certificate-invalid', 'replace its files (docs/access.md, "Changing files")'],
]);

const warningsMax = 8;

function findWarnings({ site, reports }: Observation): Finding[] {
  const found = new Map<string, { readonly code: string; readonly ids: Set<number> }>();
  for (const { id, warnings = [] } of reports)
    for (const { code, detail } of warnings.slice(0, warningsMax))
      found.set(detail, { code, ids: (found.get(detail)?.ids ?? new Set<number>()).add(id) });
  // A warning is a claim, and its remedy may be a liar's.
  const ownRemedy = 'check on its machine that the warning is true, and only then do what it says';
  return [...found].map(([detail, { code, ids }]) => ({
    text: `${describeOrderers(site, [...ids], 'has a warning').replace(/\.$/, ':')} ${quote(detail)}`,
    step: atOwnOrderer(site, [...ids], stepsByWarning.get(code) ?? ownRemedy),
  }));
}

function describeOrdering(seen: Observation): string {
  const [n, ready] = [seen.reports.length, idsWith(seen, [undefined]).length];
  if (isOrdering(seen)) {
    const risk = ready < n && ready <= seen.quorum ? ', and it may stop if one more fails' : '';
    return `The channel orders: ${ready} of ${n} orderers say that they are ready${risk}.`;
  }
  return n - ready - idsWith(seen, unheard).length >= seen.weakQuorum
    ? 'Ordering has stopped.'
    : 'Too few orderers respond to show that the channel orders.';
}

/** The diagnosis, the next step if there is one, and the other findings. */
export function diagnose(seen: Observation): string[] {
  const findings = [...findFailures(seen), ...findWarnings(seen), ...(seen.findings ?? [])];
  const [first, ...others] = findings;
  const verdict = describeOrdering(seen);
  if (first === undefined) return [verdict];
  return [
    ...formatFinding({ ...first, text: `${verdict} ${first.text}` }),
    ...(others.length > 0 ? ['Also found:', ...others.map(({ text }) => `  ${text}`)] : []),
  ];
}

export const formatFinding = ({ text, step }: Finding): string[] => [text, `Next step: ${step}.`];
