/** Writes the MSP folder of an identity, as `cryptogen` lays it out. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestIdentity, TestOrganisation } from '../../support/fabric/organisation.ts';

const roles = ['client', 'peer', 'admin', 'orderer'];

export function writeMspFolder(
  folder: string,
  { authority, tlsAuthority }: TestOrganisation,
  { certificate, privateKeyPem }: TestIdentity,
): void {
  const units = roles.map(
    (role) => `  ${role[0]?.toUpperCase()}${role.slice(1)}OUIdentifier:
    Certificate: cacerts/ca-cert.pem
    OrganizationalUnitIdentifier: ${role}`,
  );
  const files = {
    'cacerts/ca-cert.pem': authority.certificate,
    'tlscacerts/tlsca-cert.pem': tlsAuthority.certificate,
    'signcerts/cert.pem': certificate,
    'keystore/priv_sk': privateKeyPem,
    'config.yaml': `NodeOUs:\n  Enable: true\n${units.join('\n')}\n`,
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(join(folder, dirname(name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
}
