import type { TlsFiles } from '../../../fabric/settings/tls-files.ts';
import type { TestAuthority } from '../../support/fabric/certificates.ts';

/** The files of a server at 127.0.0.1. Its clients need a certificate of the same authority. */
export function serverTls(authority: TestAuthority, changes: Partial<TlsFiles> = {}): TlsFiles {
  const server = authority.issue({ name: 'server', hosts: ['127.0.0.1'] });
  return {
    certificate: server.certificate,
    privateKey: server.privateKeyPem,
    clientAuthRequired: true,
    clientRoots: [authority.certificate],
    ...changes,
  };
}
