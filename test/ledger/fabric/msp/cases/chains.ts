/** Certificates that lead to the roots of their organisation in several ways, or do not. */
import {
  type CertificateOptions,
  extension,
  extensions,
  generateKey,
  type Issued,
  issue,
  name,
  toPem,
} from '../../../../support/fabric/certificate-writer.ts';
import {
  client,
  type IdentityCase,
  intermediate,
  lowest,
  type MspCase,
  noChain,
  otherRoot,
  root,
  usual,
} from './case.ts';

const rsaKey = generateKey('rsa');
const clientAuth = '1.3.6.1.5.5.7.3.2';
const serverAuth = '1.3.6.1.5.5.7.3.1';

/** A client of an authority with these options. */
function memberOf(title: string, issuer: Issued, options: CertificateOptions = {}): IdentityCase {
  return { title, pem: issue({ issuer, units: ['client'], ...options }).pem };
}

/** An organisation with one authority, and a member of it. */
function caseOf(
  title: string,
  authority: CertificateOptions,
  member: CertificateOptions,
  verdict: Partial<IdentityCase> = {},
): MspCase {
  const ca = issue({ isCa: true, ...authority });
  return {
    title,
    options: { ...usual, roots: [ca.pem] },
    identities: [{ ...memberOf('its member', ca, member), ...verdict }],
  };
}

export const chainCases: readonly MspCase[] = [
  {
    title: 'one root',
    options: usual,
    identities: [
      { title: 'a member', pem: client.pem },
      memberOf('an expired member', root, {
        notBefore: '250101000000Z',
        notAfter: '250102000000Z',
      }),
      {
        ...memberOf('a member that expires before it becomes valid', root, {
          notAfter: '240101000000Z',
        }),
        isRefused: true,
      },
      {
        ...memberOf('a member older than the root', root, { notBefore: '241231235958Z' }),
        isRefused: true,
      },
      memberOf('a member one second older than the root', root, { notBefore: '241231235959Z' }),
      { ...memberOf('a member of another root', otherRoot), isRefused: true },
      {
        title: 'a member that has signed itself',
        pem: issue({ units: ['client'] }).pem,
        isRefused: true,
      },
      { title: 'the root', pem: root.pem, error: 'Certificate Authority equals true' },
      {
        title: 'an authority that is not in the config',
        pem: issue({ isCa: true, issuer: root }).pem,
        error: `${noChain}An X509 certificate with Basic Constraint: Certificate Authority equals true cannot be used as an identity`,
      },
      { title: 'no PEM', pem: 'hello', isRefused: true },
      { title: 'two certificates', pem: client.pem + otherRoot.pem },
      { title: 'text around the certificate', pem: `a: b\n\n${client.pem}\nc` },
      { title: 'a certificate with headers', pem: client.pem.replace('-\n', '-\na: b\n\n') },
      { title: 'a PEM of another type', pem: toPem(client.der, 'PUBLIC KEY') },
      { title: 'a PEM without an end', pem: client.pem.slice(0, -10), isRefused: true },
      {
        ...memberOf('an unknown critical extension', root, {
          extensions: [extension('1.2.3', new Uint8Array(0), true)],
        }),
        isRefused: true,
      },
      memberOf('an unknown extension', root, {
        extensions: [extension('1.2.3', new Uint8Array(0))],
      }),
      {
        ...memberOf('an extension twice', root, {
          extensions: [extensions.basicConstraints(false)],
        }),
        isRefused: true,
      },
      {
        ...memberOf('for TLS clients only', root, {
          extensions: [extensions.extendedKeyUsage(clientAuth)],
        }),
        isRefused: true,
      },
      memberOf('for TLS clients and servers', root, {
        extensions: [extensions.extendedKeyUsage(clientAuth, serverAuth)],
      }),
      memberOf('for any usage', root, {
        extensions: [extensions.extendedKeyUsage('2.5.29.37.0', '1.2.3')],
      }),
      { ...memberOf('signed with SHA-1', root, { hash: 'sha1' }), isRefused: true },
      memberOf('signed with SHA-384', root, { hash: 'sha384' }),
      memberOf('signed with SHA-512 and a high s', root, { hash: 'sha512', hasHighS: true }),
    ],
  },
  {
    title: 'two intermediates, one below the other',
    options: { ...usual, intermediates: [intermediate.pem, lowest.pem] },
    identities: [
      memberOf('a member of the lower one', lowest),
      {
        ...memberOf('a member of the upper one', intermediate),
        error: `${noChain}invalid validation chain. Parent certificate should be a leaf of the certification tree`,
      },
      {
        ...memberOf('a member of the root', root),
        error: `${noChain}invalid validation chain. Parent certificate should be a leaf of the certification tree`,
      },
    ],
  },
  {
    title: 'an intermediate that is missing',
    options: usual,
    identities: [{ ...memberOf('a member of it', intermediate), isRefused: true }],
  },
  {
    title: 'two certificates of one authority',
    options: (() => {
      const again = issue({ isCa: true, commonName: 'root', key: root.key });
      return { ...usual, roots: [root.pem, again.pem] };
    })(),
    identities: [{ ...memberOf('a member with two chains', root), isRefused: true }],
  },
  {
    title: 'two authorities with one name',
    options: (() => {
      const namesake = issue({ isCa: true, commonName: 'root' });
      return { ...usual, roots: [namesake.pem, root.pem] };
    })(),
    identities: [memberOf('a member of the second', root)],
  },
  {
    title: 'an authority that may not sign',
    options: {
      ...usual,
      roots: [
        issue({
          isCa: true,
          onlyExtensions: [
            extensions.basicConstraints(true),
            extensions.keyUsage(0),
            extensions.subjectKeyId(Uint8Array.of(1)),
          ],
        }).pem,
      ],
    },
    error: 'failed to traverse certificate verification chain',
  },
  {
    title: 'an authority for TLS clients only',
    options: {
      ...usual,
      roots: [issue({ isCa: true, extensions: [extensions.extendedKeyUsage(clientAuth)] }).pem],
    },
    error: 'x509: certificate specifies an incompatible key usage',
  },
  caseOf('an authority with an RSA key', { key: rsaKey }, {}),
  caseOf('an authority with an RSA key, SHA-512', { key: rsaKey }, { hash: 'sha512' }),
  caseOf('an authority with an Ed25519 key', { key: generateKey('ed25519') }, {}),
  caseOf('an authority on P-224', { key: generateKey('p224') }, { hasHighS: true }),
  caseOf('an authority on P-384', { key: generateKey('p384'), hash: 'sha384' }, { hasHighS: true }),
  caseOf('an authority on P-521', { key: generateKey('p521') }, { hasHighS: true, hash: 'sha512' }),
  caseOf('a member on P-224', {}, { key: generateKey('p224') }),
  caseOf('a member on P-384', {}, { key: generateKey('p384') }),
  caseOf('a member on P-521', {}, { key: generateKey('p521') }),
  caseOf('a member with an Ed25519 key', {}, { key: generateKey('ed25519') }),
  {
    ...caseOf(
      'a member with an Ed25519 key',
      {},
      { key: generateKey('ed25519') },
      {
        error: "could not validate identity's public key algorithm: Ed25519 is not supported",
      },
    ),
    level: 'v1.4.3',
  },
  caseOf(
    'a member with an RSA key',
    {},
    { key: rsaKey },
    { error: "could not validate identity's public key algorithm: RSA is not supported" },
  ),
  {
    title: 'an administrator with an RSA key',
    options: { ...usual, admins: [issue({ issuer: root, units: ['admin'], key: rsaKey }).pem] },
  },
  caseOf('a member on another curve', {}, { key: generateKey('secp256k1') }, { isRefused: true }),
  caseOf('a path length of 0', { pathLength: 0 }, {}),
  {
    title: 'a path length that is exceeded',
    ...(() => {
      const top = issue({ isCa: true, commonName: 'top', pathLength: 0 });
      const below = issue({ isCa: true, commonName: 'below', issuer: top, serial: 9 });
      return {
        options: { ...usual, roots: [top.pem], intermediates: [below.pem] },
        identities: [{ ...memberOf('a member below', below), isRefused: true as const }],
      };
    })(),
  },
  caseOf(
    'a subject in another encoding than the issuer of its members',
    {
      subject: name([['2.5.4.3', 'ca']], 0x13),
    },
    {},
  ),
];
