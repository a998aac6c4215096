/** Checks the certificates of consenters. */
import type { CertificateCrypto, Crypto } from '../crypto-interface.ts';
import { toUtf8 } from '../protobuf.ts';
import { ConfigError } from './message.ts';
import type { Msp } from './msp/msp.ts';
import { parseCertificate, type X509Certificate } from './x509/certificate.ts';
import { findChains, incompatibleUsage } from './x509/chain.ts';
import { readPem } from './x509/pem.ts';

/** Throws unless the text is a certificate in PEM. */
export function readCertificate(crypto: Crypto, pem: string | Uint8Array): X509Certificate {
  const block = readPem(typeof pem === 'string' ? toUtf8(pem) : pem);
  if (block === undefined) throw new ConfigError('it is no certificate in PEM');
  const certificate = parseCertificate(certificateCrypto(crypto), block.bytes);
  if (typeof certificate === 'string') throw new ConfigError(certificate);
  return certificate;
}

/** Throws unless a TLS authority of these organisations issued the certificate. It may have expired. */
export function checkTlsCertificate(
  crypto: Crypto,
  kind: 'client' | 'server',
  pem: string,
  msps: readonly Msp[],
): void {
  const certificate = readCertificate(crypto, pem);
  const read = (pems: readonly Uint8Array[]) => pems.map((each) => readCertificate(crypto, each));
  const authorities = {
    roots: msps.flatMap(({ tlsRoots }) => read(tlsRoots)),
    intermediates: msps.flatMap(({ tlsIntermediates }) => read(tlsIntermediates)),
  };
  const timeMs = certificate.notBeforeMs + 1_000;
  const chains = findChains(certificateCrypto(crypto), certificate, authorities, timeMs);
  // A certificate for clients only is valid too.
  if (typeof chains !== 'string' || chains === incompatibleUsage) return;
  const serial = BigInt(`0x${certificate.serial}`);
  throw new ConfigError(`verifying tls ${kind} cert with serial number ${serial}: ${chains}`);
}

/** Present wherever organisations can be read. */
function certificateCrypto({ certificates }: Crypto): CertificateCrypto {
  if (certificates === undefined) throw new Error('Crypto.certificates is missing');
  return certificates;
}
