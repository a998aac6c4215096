/** Certificates for tests of TLS. They are valid for loopback only. */
import { createAuthority, issueCertificate } from '../../cli/fabric/certificate.ts';

export type TestKeyPair = { readonly certificate: string; readonly key: string };

export class TestAuthority {
  readonly #pair = createAuthority({ commonName: 'test CA' });
  readonly certificate = this.#pair.certificate;

  issue(commonName: string, hosts: readonly string[] = ['127.0.0.1', 'localhost']): TestKeyPair {
    const issued = issueCertificate(this.#pair, { commonName }, { kind: 'tls', hosts });
    return { certificate: issued.certificate, key: issued.privateKey };
  }
}
