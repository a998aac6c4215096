/** Certificate chains of a server below a root and an intermediate CA, good ones and others. */
import {
  type CertificateOptions,
  extensions,
  type Issued,
  issue,
} from '../support/fabric/certificate-writer.ts';

export const serverAuth = '1.3.6.1.5.5.7.3.1';
export const clientAuth = '1.3.6.1.5.5.7.3.2';

export const root = issue({ isCa: true, commonName: 'root' });
export const intermediate = issue({
  isCa: true,
  commonName: 'intermediate',
  issuer: root,
  notAfter: '440101000000Z',
});

export function server(
  options: CertificateOptions & { host?: string; usage?: string } = {},
): Issued {
  const { host = 'localhost', usage = serverAuth, ...others } = options;
  const own = [extensions.alternativeNames([2, host]), extensions.extendedKeyUsage(usage)];
  return issue({ commonName: 'orderer', issuer: intermediate, extensions: own, ...others });
}

export const pemOf = (...chain: readonly Issued[]): string => chain.map(({ pem }) => pem).join('');

/** All servers have this key. */
export const serverKey = String(server().key.export({ type: 'pkcs8', format: 'pem' }));
