/** Certificates for tests of TLS. They are valid for loopback only. */
import { TestAuthority as Issuer } from './fabric/certificates.ts';

export type TestKeyPair = { readonly certificate: string; readonly key: string };

export class TestAuthority {
  readonly #issuer = new Issuer('test CA');
  readonly certificate = this.#issuer.certificate;

  issue(commonName: string, hosts: readonly string[] = ['127.0.0.1', 'localhost']): TestKeyPair {
    const issued = this.#issuer.issue({ name: commonName, hosts });
    return { certificate: issued.certificate, key: issued.privateKeyPem };
  }
}
