/** The certificate of a REST orderer's ports. It follows its files while the orderer runs. */
import type { TlsCredentials } from '../../../api/http/tls-handshakes.ts';
import { attempt } from '../../../base/attempt.ts';
import {
  type CertificateUse,
  earliestExpiryMs,
  findCertificateFault,
} from '../../files/certificate-check.ts';
import { LiveFiles } from '../../files/live-files.ts';
import { FileError } from '../../files/stored-file.ts';
import { readCertificates, readKeyPair } from '../../files/tls-files.ts';
import type { Log } from '../../observability/log.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import type { Host } from '../host.ts';

type ServerTls = TlsCredentials & {
  /** The earliest expiry in the chain. */
  readonly expiresAtMs: number;
  /** The content of `tls.caFile`, if it can be read. */
  readonly ca: string | undefined;
};

/** The check verifies signatures, and every request for the status of the orderer needs it. */
const faultAgeMaxMs = 5_000;

/**
 * Undefined without TLS. Throws if the files cannot be used. A certificate that clients would reject
 * does not replace a better one. At the start there is no other, and the orderer can vote without it.
 */
export function openServerTls(host: Host<OrdererConfig>, log: Log): (() => ServerTls) | undefined {
  const { settings } = host;
  const { certificateFile, keyFile, clientCaFile, caFile } = settings.get().tls;
  if (certificateFile === undefined || keyFile === undefined) return undefined;
  const read = (previous?: ServerTls): ServerTls => {
    const { certificate, key } = readKeyPair(certificateFile, keyFile);
    const clientCa = clientCaFile === undefined ? undefined : readCertificates(clientCaFile);
    // `openPeerCredentials` reports the errors of this file.
    const ca =
      caFile === undefined ? undefined : (attempt(() => readCertificates(caFile)) ?? previous?.ca);
    const replaced = { previous: previous?.certificate, previousKey: previous?.key };
    const use = { ...serverUse(settings.get(), ca), key, ...replaced };
    const fault = previous && findCertificateFault(certificate, use);
    if (fault !== undefined)
      throw new FileError(`clients would reject ${certificateFile}: ${fault}`);
    return { certificate, key, clientCa, ca, expiresAtMs: earliestExpiryMs(certificate) };
  };
  let last: { tls: ServerTls; config: object; atMs: number; fault: string | undefined } | undefined;
  /** Why clients may reject the certificate now; undefined if no reason is known. */
  const findFault = (tls: ServerTls): string | undefined => {
    const [config, atMs] = [settings.get(), performance.now()];
    if (last?.tls === tls && last.config === config && atMs - last.atMs < faultAgeMaxMs)
      return last.fault;
    const fault = findCertificateFault(tls.certificate, {
      ...serverUse(config, tls.ca),
      key: tls.key,
    });
    last = { tls, config, atMs, fault };
    return fault;
  };
  const report = (tls: ServerTls): void => {
    const details = { file: certificateFile, expires: new Date(tls.expiresAtMs).toISOString() };
    const why = findFault(tls);
    const message =
      tls.expiresAtMs > Date.now()
        ? 'clients may reject the certificate'
        : 'certificate has expired';
    if (why === undefined) log({ level: 'info', message: 'certificate read', ...details });
    else log({ level: 'error', message, ...details, why });
  };
  const files = new LiveFiles({
    files: [certificateFile, keyFile, clientCaFile, caFile].filter((file) => file !== undefined),
    read,
    onChange: report,
    onError: (why) =>
      log({ level: 'error', message: 'certificate not read again, using the previous one', why }),
  });
  report(files.get());
  host.watch(files, () => {
    const tls = files.get();
    const { expiresAtMs } = tls;
    const certificate = { name: 'TLS certificate', expiresAtMs, fault: findFault(tls) };
    return [{ file: certificateFile, rejection: files.rejection, certificate }];
  });
  return () => files.get();
}

function serverUse({ id, api }: OrdererConfig, ca: string | undefined): CertificateUse {
  const url = api.endpoints[id] ?? '';
  const isOwnUrl = url.startsWith('https:') && URL.canParse(url);
  const hosts = isOwnUrl ? [new URL(url).hostname.replace(/^\[|\]$/g, '')] : [];
  return { purposes: ['server'], hosts, ca };
}
