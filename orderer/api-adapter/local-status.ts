/** What an orderer reports about its own files, settings and disk, apart from any channel. */
import type { Metric, Warning } from '../../api/port.ts';

export type LocalStatus = {
  /** Of the ledger; undefined if it cannot be read. */
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number } | undefined;
  /** The earliest expiry in the certificate chain of the API; undefined without TLS. */
  readonly certificateExpiresAtMs: number | undefined;
  /** Of the clients in force, in hex; undefined unless `api.access` is `clients`. */
  readonly clientsDigest: string | undefined;
  /** The files that are read again when they change. */
  readonly liveFiles: readonly string[];
  readonly warnings: readonly Warning[];
};

/** A sample of Prometheus holds 48 bits exactly. */
const digestDigits = 12;

export function localMetrics(status: Partial<LocalStatus> = {}): Metric[] {
  const { disk, clientsDigest, liveFiles = [], warnings = [] } = status;
  const subjects = (code: Warning['code']): string[] =>
    warnings.filter((warning) => warning.code === code).map(({ subject }) => subject);
  const gauge = (name: string, help: string, values: Metric['values']): Metric => ({
    name,
    help,
    kind: 'gauge',
    values,
  });
  const ifKnown = (value: number | undefined) => (value === undefined ? [] : [{ value }]);
  const rejected = subjects('file-rejected');
  return [
    gauge('disk_free_bytes', 'Free space on the disk of the ledger.', ifKnown(disk?.freeBytes)),
    gauge('disk_total_bytes', 'Size of the disk of the ledger.', ifKnown(disk?.totalBytes)),
    gauge(
      'file_reload_failed',
      '1 while a changed file is rejected, and its previous content stays in force.',
      liveFiles.map((file) => ({ labels: { file }, value: Number(rejected.includes(file)) })),
    ),
    gauge(
      'setting_ignored',
      '1 for each setting that has no effect.',
      subjects('setting-ignored').map((setting) => ({ labels: { setting }, value: 1 })),
    ),
    gauge(
      'clients_digest',
      'A number that is equal at orderers with the same clients.',
      clientsDigest === undefined
        ? []
        : [{ value: Number.parseInt(clientsDigest.slice(0, digestDigits), 16) }],
    ),
  ];
}
