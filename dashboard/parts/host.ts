/** What the orderer reports of itself: the fault model in force, its counter, disk space, its certificate, and rejected files. */
import type { ClusterJson, CounterJson, WarningJson } from '../../api/formats/json-types.ts';
import { badge, card, facts, notice } from '../../api/pages/layout.ts';
import { type Child, h, prose } from '../../api/pages/markup.ts';
import { describeTolerance, type FaultModelName } from '../../ledger/fault-model.ts';
import { formatSize, plural } from '../format.ts';

/** The limits of the alerts in `deploy/monitoring/alerts.yaml`. */
const freeBytesMin = 1e9;
const certificateDaysMin = 14;

const daysUntil = (time: string): number => (Date.parse(time) - Date.now()) / 86_400_000;

function describeExpiry(time: string): string {
  const days = daysUntil(time);
  const date = `${time}`.slice(0, 10);
  if (days < 0) return `expired on ${date}`;
  return `expires on ${date}, ${days < 1 ? 'within a day' : `in ${plural(Math.floor(days), 'day')}`}`;
}

export function drawHost({ self, disk, certificateExpires }: ClusterJson): Child {
  return card(
    `Machine of orderer ${self}`,
    undefined,
    facts(
      [
        'Disk',
        disk === undefined
          ? 'unknown'
          : [
              `${formatSize(disk.freeBytes)} free`,
              h('span.note', ` of ${formatSize(disk.totalBytes)}`),
            ],
      ],
      certificateExpires !== undefined && ['Certificate', describeExpiry(certificateExpires)],
    ),
  );
}

const warningTitles: Readonly<Record<WarningJson['code'], string>> = {
  'file-rejected': 'A file was rejected',
  'certificate-invalid': 'The certificate is not valid',
  'certificate-expiry': 'The certificate expires soon',
  'setting-ignored': 'A setting has no effect',
  'disk-limit': 'The limit of the disk does not hold',
  'memory-limit': 'The memory may not suffice',
};

export function drawWarnings({ disk, certificateExpires, warnings }: ClusterJson): Child {
  // A faulty orderer may respond with any JSON.
  const reported = Array.isArray(warnings) ? (warnings as readonly WarningJson[]) : [];
  // An orderer of version 0.4 reports only the date.
  const isAnnounced = reported.some((warning) => warning?.code === 'certificate-expiry');
  const days = certificateExpires && !isAnnounced ? daysUntil(certificateExpires) : Infinity;
  return [
    reported.map((warning) => {
      const title = `${warningTitles[warning?.code] ?? 'Warning'}: ${warning?.subject}.`;
      return notice('warning', title, prose(`${warning?.detail}`));
    }),
    Number(disk?.freeBytes) < freeBytesMin &&
      notice(
        'bad',
        'The disk has less than 1 GB free.',
        'The orderer cannot store blocks on a full disk. Enlarge it, or allow pruning.',
      ),
    days < certificateDaysMin &&
      notice(
        days < 1 ? 'bad' : 'warning',
        `The TLS certificate ${describeExpiry(certificateExpires!)}.`,
        'Replace its files with renewed ones.',
      ),
  ];
}

/** An earlier version behind the same address reports no model. */
export const faultModelName = ({ faultModel }: ClusterJson): FaultModelName =>
  faultModel?.name ?? 'byzantine';

export function drawFaultModel(cluster: ClusterJson): Child {
  const { self, n, f, counter } = cluster;
  const name = faultModelName(cluster);
  return card(
    'Fault model',
    badge('plain', name),
    h('p', describeTolerance({ name, n, f })),
    name === 'hybrid' && counter !== undefined && drawCounter(self, counter),
  );
}

function drawCounter(self: number, { isReachable, isSameUser, problem }: CounterJson): Child {
  const name = `The counter of orderer ${self}`;
  if (!isReachable || problem !== undefined)
    return notice('bad', `${name} cannot be used.`, problem && prose(`Cause: ${problem}.`));
  if (isSameUser) {
    const text = 'A subverted orderer could change it. Run it as another user.';
    return notice('warning', `${name} runs as the same user as the orderer.`, text);
  }
  return h('p.note', `${name} ${isSameUser === false ? 'runs as another user' : 'is connected'}.`);
}
