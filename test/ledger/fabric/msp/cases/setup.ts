/** Configs of organisations, most of them invalid. */
import {
  extensions,
  generateKey,
  issue,
  revoke,
  toPem,
} from '../../../../support/fabric/certificate-writer.ts';
import {
  client,
  intermediate,
  type MspCase,
  noChain,
  otherRoot,
  peer,
  root,
  unknownAuthority,
  usual,
} from './case.ts';

const notValid = `the supplied identity is not valid: ${unknownAuthority}`;
const noAdmins = 'administrators must be declared when no admin ou classification is set';
const noSuchAuthority = 'not in root or intermediate certs.';

export const setupCases: readonly MspCase[] = [
  { title: 'no root', options: {}, error: 'expected at least one CA certificate' },
  {
    title: 'a root that is no PEM',
    options: { roots: ['hello'] },
    error: 'getCertFromPem error: could not decode pem bytes',
  },
  {
    title: 'a root that is no certificate',
    options: { roots: [toPem(Uint8Array.of(1, 2, 3))] },
    error: 'getCertFromPem error: failed to parse x509 cert: x509: malformed certificate',
  },
  {
    title: 'a root that is not an authority',
    options: { ...usual, roots: [issue({ commonName: 'x', units: ['a,b', 'c'] }).pem] },
    error:
      'failed to traverse certificate verification chain for leaf or intermediate certificate, with subject CN=x,OU=a\\,b+OU=c',
  },
  {
    title: 'a root with an RSA key that is not an authority',
    options: { ...usual, roots: [issue({ key: generateKey('rsa'), serial: 0xabc }).pem] },
    error: 'CA Certificate did not have the CA attribute, (SN: abc)',
  },
  {
    title: 'a root that another one has issued',
    options: { ...usual, roots: [intermediate.pem] },
    error: 'failed to traverse certificate verification chain',
  },
  {
    title: 'a root without a key ID',
    options: {
      ...usual,
      roots: [
        issue({
          isCa: true,
          serial: 0xabc,
          onlyExtensions: [extensions.basicConstraints(true)],
        }).pem,
      ],
    },
    error:
      'CA Certificate problem with Subject Key Identifier extension, (SN: abc): subjectKeyIdentifier not found in certificate',
  },
  {
    title: 'a root of version 1',
    options: { ...usual, roots: [issue({ version: 1, onlyExtensions: [] }).pem] },
    error: 'failed to traverse certificate verification chain',
  },
  {
    title: 'an intermediate that no root has issued',
    options: { ...usual, intermediates: [issue({ isCa: true, issuer: otherRoot }).pem] },
    error: notValid,
  },
  {
    title: 'an intermediate that is not an authority',
    options: { ...usual, intermediates: [issue({ issuer: root, serial: 0xdef }).pem] },
    error: 'CA Certificate did not have the CA attribute, (SN: def)',
  },
  {
    title: 'an intermediate that the root has revoked',
    options: {
      ...usual,
      intermediates: [issue({ isCa: true, issuer: root, serial: 77 }).pem],
      revocationLists: [revoke({ issuer: root, serials: [77] })],
    },
    error: 'CA Certificate is not valid, (SN: 77): The certificate has been revoked',
  },
  {
    title: 'a malformed revocation list',
    options: { ...usual, revocationLists: [Uint8Array.of(0x30, 1, 1)] },
    error: 'could not parse RevocationList',
  },
  {
    title: 'a TLS root that is not an authority',
    options: { ...usual, tlsRoots: [issue({ serial: 18 }).pem] },
    error: 'CA Certificate did not have the CA attribute, (SN: 12)',
  },
  {
    title: 'a TLS intermediate of another root',
    options: {
      ...usual,
      tlsRoots: [root.pem],
      tlsIntermediates: [issue({ isCa: true, issuer: otherRoot, serial: 1 }).pem],
    },
    error: `CA Certificate is not valid, (SN: 1): ${noChain}${notValid}`,
  },
  {
    title: 'TLS authorities with RSA keys',
    options: (() => {
      const tlsRoot = issue({ isCa: true, key: generateKey('rsa'), commonName: 'rsa' });
      const tlsIntermediate = issue({ isCa: true, issuer: tlsRoot, key: generateKey('rsa') });
      return { ...usual, tlsRoots: [tlsRoot.pem], tlsIntermediates: [tlsIntermediate.pem] };
    })(),
  },
  {
    title: 'a unit of an unknown authority',
    options: { ...usual, units: [{ name: 'x', certificate: otherRoot.pem }] },
    error: noSuchAuthority,
  },
  {
    title: 'a role of an unknown authority',
    options: { ...usual, nodeOus: { client: { name: 'client', certificate: otherRoot.pem } } },
    error: noSuchAuthority,
  },
  {
    title: 'a unit without an authority',
    options: { ...usual, units: [{ name: 'x' }] },
    error: 'getCertFromPem error: could not decode pem bytes',
  },
  {
    title: 'a unit of an authority that has issued others',
    options: {
      ...usual,
      intermediates: [
        intermediate.pem,
        issue({ isCa: true, issuer: intermediate, commonName: 'lowest' }).pem,
      ],
      units: [{ name: 'x', certificate: intermediate.pem }],
    },
    error: 'Parent certificate should be a leaf of the certification tree',
  },
  { title: 'no administrators and no roles', options: { roots: [root.pem] }, error: noAdmins },
  {
    title: 'no administrators, and roles without one for them',
    options: { ...usual, nodeOus: { client: { name: 'client' }, peer: { name: 'peer' } } },
    error: noAdmins,
  },
  {
    title: 'no administrators, and roles that are switched off',
    options: { ...usual, nodeOus: { enable: false, admin: { name: 'admin' } } },
    error: noAdmins,
  },
  {
    title: 'an administrator of another authority',
    options: { ...usual, admins: [issue({ issuer: otherRoot }).pem] },
    error: notValid,
  },
  {
    title: 'an administrator who is a peer',
    options: { ...usual, admins: [client.pem, peer.pem] },
    error:
      'admin 1 is invalid [The identity does not contain OU [CLIENT], MSP: [Org],The identity does not contain OU [ADMIN], MSP: [Org]]',
  },
  {
    title: 'an administrator who is a peer, where no role is one of administrators',
    options: { ...usual, admins: [peer.pem], nodeOus: { client: { name: 'client' } } },
    error:
      'admin 0 is invalid [The identity does not contain OU [CLIENT], MSP: [Org],cannot test for classification, node ou for type [ADMIN], not defined, msp: [Org]]',
  },
  {
    title: 'a revoked administrator, without roles',
    options: {
      roots: [root.pem],
      admins: [client.pem, issue({ issuer: root, serial: 5 }).pem],
      revocationLists: [toPem(revoke({ issuer: root, serials: [4, 5] }), 'X509 CRL')],
    },
    error:
      'admin 1 is invalid: could not validate identity against certification chain: The certificate has been revoked',
  },
  {
    title: 'an unknown hash function',
    options: { ...usual, hashes: ['SHA2', 'MD5'] },
    error: 'failed getting hash function options: hash function not recognized [MD5]',
  },
  {
    title: 'level v1.1: roles without one for clients',
    options: { ...usual, admins: [client.pem], nodeOus: { peer: { name: 'peer' } } },
    level: 'v1.1',
    error: 'Failed setting up NodeOUs. ClientOU must be different from nil.',
  },
  {
    title: 'level v1.3: roles without one for peers',
    options: { ...usual, admins: [client.pem], nodeOus: { client: { name: 'client' } } },
    level: 'v1.3',
    error: 'Failed setting up NodeOUs. PeerOU must be different from nil.',
  },
  {
    title: 'level v1.1: an administrator who is a peer',
    options: { ...usual, admins: [peer.pem] },
    level: 'v1.1',
    error:
      'admin 0 is invalid: The identity is not a [CLIENT] under this MSP [Org]: The identity does not contain OU [CLIENT], MSP: [Org]',
  },
  { title: 'level v1.1: no administrators', options: usual, level: 'v1.1' },
  { title: 'level v1.0: no administrators', options: { roots: [root.pem] }, level: 'v1.0' },
];
