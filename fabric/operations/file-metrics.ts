/** Metrics of the identity and the TLS files, under the names that Verbatim's alerts use. */
import { earliestExpiryMs } from '../../orderer/files/certificate-check.ts';
import type { Metrics } from '../../orderer/host/operations/metric-registry.ts';
import type { OrdererFiles } from '../settings/orderer-files.ts';

export function addFileMetrics(metrics: Metrics, files: OrdererFiles): void {
  metrics.gauge(
    'verbatim_certificate_expiry_timestamp_seconds',
    'When the first certificate of the chain in use expires.',
    ['file'],
    () =>
      files.current.certificates.map(({ file, pem }) => ({
        labels: [file],
        value: earliestExpiryMs(pem) / 1000,
      })),
  );
  metrics.gauge(
    'verbatim_file_reload_failed',
    '1 if SIGHUP has rejected this certificate, its key or its authorities. All previous files stay in force.',
    ['file'],
    () =>
      files.current.certificates.map(({ file }) => ({
        labels: [file],
        value: Number(file === files.rejection?.file),
      })),
  );
}
