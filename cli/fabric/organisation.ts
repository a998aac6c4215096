/**
 * The certificates and keys of one organisation, in the folders and under the names that Fabric's
 * `cryptogen` uses with NodeOUs:
 *
 *     ca/, tlsca/                          certificate authorities with their keys
 *     msp/                                 what a channel config says about the organisation
 *     orderers/, peers/, users/ NAME/msp/  an identity: signcerts, keystore
 *     orderers/, peers/, users/ NAME/tls/  its certificate for connections
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type NodeRole, nodeRoles, roleKey } from '../../ledger/fabric/msp/msp-config.ts';
import type { KeyPair } from './certificate.ts';

export type Organisation = {
  readonly kind: 'orderer' | 'peer';
  readonly domain: string;
};

const roleFolders = {
  orderer: 'orderers',
  peer: 'peers',
  admin: 'users',
  client: 'users',
} as const;

export function organisationFolder(root: string, { kind, domain }: Organisation): string {
  return join(root, `${kind}Organizations`, domain);
}

/** `name`: the host name of a node, such as `peer0`, or a user, such as `Admin`. */
export function identityFolder(
  root: string,
  organisation: Organisation,
  role: NodeRole,
  name: string,
): string {
  const folder = join(organisationFolder(root, organisation), roleFolders[role]);
  return join(folder, commonName(organisation, role, name));
}

const isUser = (role: NodeRole): boolean => roleFolders[role] === 'users';

const commonName = ({ domain }: Organisation, role: NodeRole, name: string): string =>
  `${name}${isUser(role) ? '@' : '.'}${domain}`;

const authorityFile = (folder: string, domain: string, kind: 'ca' | 'tlsca'): string =>
  join(folder, kind, `${kind}.${domain}-cert.pem`);

/** The certificate of the authority behind all TLS certificates of the organisation. */
export function tlsAuthorityFile(root: string, organisation: Organisation): string {
  return authorityFile(organisationFolder(root, organisation), organisation.domain, 'tlsca');
}

/** Creates the two certificate authorities of an organisation and its `msp` folder. */
export async function createOrganisation(root: string, organisation: Organisation): Promise<void> {
  const { domain } = organisation;
  const folder = organisationFolder(root, organisation);
  const { createAuthority } = await import('./certificate.ts');
  const ca = await createAuthority({ organisation: domain, commonName: `ca.${domain}` });
  const tlsca = await createAuthority({ organisation: domain, commonName: `tlsca.${domain}` });
  await writeFiles(folder, {
    [`ca/ca.${domain}-cert.pem`]: ca.certificate,
    'ca/priv_sk': ca.privateKey,
    [`tlsca/tlsca.${domain}-cert.pem`]: tlsca.certificate,
    'tlsca/priv_sk': tlsca.privateKey,
    ...authorityFiles(domain, ca, tlsca),
  });
}

/**
 * Creates an identity of the organisation: `msp` and `tls` in its folder. `hosts`: the addresses of
 * a node, which its TLS certificate proves. Rejects with `EEXIST` if it exists.
 */
export async function createIdentity(
  root: string,
  organisation: Organisation,
  role: NodeRole,
  name: string,
  hosts: readonly string[] = [],
  folder = identityFolder(root, organisation, role, name),
): Promise<void> {
  const { domain } = organisation;
  const { issueCertificate } = await import('./certificate.ts');
  const parent = organisationFolder(root, organisation);
  const readAuthority = async (kind: 'ca' | 'tlsca'): Promise<KeyPair> => ({
    certificate: await readFile(authorityFile(parent, domain, kind), 'utf8'),
    privateKey: await readFile(join(parent, kind, 'priv_sk'), 'utf8'),
  });
  const [ca, tlsca] = [await readAuthority('ca'), await readAuthority('tlsca')];
  const subject = { commonName: commonName(organisation, role, name) };
  const identity = await issueCertificate(ca, { ...subject, unit: role }, { kind: 'identity' });
  const tlsHosts = isUser(role) ? [] : [...new Set([subject.commonName, name, ...hosts])];
  const tls = await issueCertificate(tlsca, subject, { kind: 'tls', hosts: tlsHosts });
  const side = isUser(role) ? 'client' : 'server';
  await writeFiles(folder, {
    'msp/keystore/priv_sk': identity.privateKey,
    [`msp/signcerts/${subject.commonName}-cert.pem`]: identity.certificate,
    ...authorityFiles(domain, ca, tlsca),
    'tls/ca.crt': tlsca.certificate,
    [`tls/${side}.crt`]: tls.certificate,
    [`tls/${side}.key`]: tls.privateKey,
  });
}

/** The files of an MSP folder that all members of the organisation share. */
function authorityFiles(domain: string, ca: KeyPair, tlsca: KeyPair): Record<string, string> {
  const certificate = `cacerts/ca.${domain}-cert.pem`;
  const identifiers = nodeRoles.flatMap((role) => [
    `  ${roleKey(role)}:`,
    `    Certificate: ${certificate}`,
    `    OrganizationalUnitIdentifier: ${role}`,
  ]);
  return {
    [`msp/${certificate}`]: ca.certificate,
    [`msp/tlscacerts/tlsca.${domain}-cert.pem`]: tlsca.certificate,
    'msp/config.yaml': ['NodeOUs:', '  Enable: true', ...identifiers, ''].join('\n'),
  };
}

/** Writes the new files of an organisation or an identity. Only their owner can read private keys. */
async function writeFiles(folder: string, files: Record<string, string>): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    const file = join(folder, name);
    await mkdir(dirname(file), { recursive: true });
    const mode = content.includes('PRIVATE KEY') ? 0o600 : 0o644;
    await writeFile(file, content, { flag: 'wx', mode });
  }
  await mkdir(join(folder, 'msp/admincerts'));
}
