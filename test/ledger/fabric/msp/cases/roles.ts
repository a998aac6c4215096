/** Organizational units, roles, administrators and levels. */
import { issue, revoke, toPem } from '../../../../support/fabric/certificate-writer.ts';
import { usualNodeOus } from '../../../../support/fabric/msp-config.ts';
import {
  admin,
  client,
  type IdentityCase,
  intermediate,
  type MspCase,
  orderer,
  otherRoot,
  peer,
  root,
  usual,
} from './case.ts';

const member = (title: string, roles: readonly string[], ...units: string[]): IdentityCase => ({
  title,
  pem: issue({ issuer: root, units }).pem,
  roles,
});
const ouError = "could not validate identity's OUs: ";
const withoutRole = 'does not have an OU that resolves to client, peer, orderer, or admin role';
const severalRoles =
  'must have a client, a peer, an orderer, or an admin OU role to be valid, not a combination of them';

const one = { title: 'a client', pem: client.pem };
const plain = issue({ issuer: root });

export const roleCases: readonly MspCase[] = [
  {
    title: 'the usual roles',
    options: usual,
    identities: [
      { ...one, roles: ['member', 'client'] },
      { title: 'a peer', pem: peer.pem, roles: ['member', 'peer'] },
      { title: 'an administrator', pem: admin.pem, roles: ['member', 'admin'] },
      { title: 'an orderer', pem: orderer.pem, roles: ['member', 'orderer'] },
      member('a client with another unit', ['member', 'client'], 'sales', 'client'),
      {
        title: 'no unit',
        pem: plain.pem,
        roles: [],
        error: `${ouError}the identity ${withoutRole}. OUs: [], MSP: [Org]`,
      },
      { ...member('another unit', [], 'Client'), error: withoutRole },
      { ...member('two roles', [], 'client', 'peer'), error: severalRoles },
      { ...member('one role twice', [], 'client', 'client'), error: severalRoles },
    ],
  },
  {
    title: 'named administrators',
    options: { ...usual, admins: [client.pem], nodeOus: { client: { name: 'client' } } },
    identities: [
      { ...one, roles: ['member', 'admin', 'client'] },
      { ...member('another client', ['member', 'client'], 'client') },
      { title: 'an administrator by unit', pem: admin.pem, roles: [], error: withoutRole },
    ],
  },
  {
    title: 'no roles',
    options: { roots: [root.pem], admins: [admin.pem] },
    identities: [
      { ...one, roles: ['member'] },
      { title: 'an administrator', pem: admin.pem, roles: ['member', 'admin'] },
    ],
  },
  {
    title: 'roles of one authority',
    options: {
      ...usual,
      roots: [root.pem, otherRoot.pem],
      intermediates: [intermediate.pem],
      nodeOus: {
        ...usualNodeOus,
        client: { name: 'client', certificate: otherRoot.pem },
        peer: { name: 'peer', certificate: intermediate.pem },
      },
    },
    identities: [
      { title: 'its client', pem: issue({ issuer: otherRoot, units: ['client'] }).pem },
      { title: 'its peer', pem: issue({ issuer: intermediate, units: ['peer'] }).pem },
      {
        title: 'a client of another one',
        pem: issue({ issuer: intermediate, units: ['client'] }).pem,
        error: 'certifiersIdentifier does not match: [client(',
      },
    ],
  },
  {
    title: 'required units',
    options: {
      ...usual,
      units: [
        { name: 'sales', certificate: root.pem },
        { name: 'sales', certificate: root.pem },
        { name: 'legal', certificate: otherRoot.pem },
      ],
      roots: [root.pem, otherRoot.pem],
    },
    identities: [
      member('one of them', ['member', 'client'], 'client', 'sales'),
      {
        ...member('one of another authority', [], 'client', 'legal'),
        error: "none of the identity's organizational units [client(",
      },
      {
        title: 'no unit',
        pem: plain.pem,
        error: `${ouError}the identity certificate does not contain an Organizational Unit (OU)`,
      },
    ],
  },
  ...(['v1.1', 'v1.3'] as const).map(
    (level): MspCase => ({
      title: `level ${level}`,
      level,
      options: { ...usual, admins: [client.pem] },
      identities: [
        { ...one, roles: ['member', 'admin', 'client'] },
        { title: 'a peer', pem: peer.pem, roles: ['member', 'peer'] },
        {
          title: 'an administrator by unit',
          pem: admin.pem,
          roles: [],
          error: `${ouError}the identity does not have an OU that resolves to client or peer. OUs: [admin(`,
        },
        {
          ...member('two roles', [], 'client', 'peer'),
          error:
            'the identity must be a client or a peer identity to be valid, not a combination of them',
        },
      ],
    }),
  ),
  {
    title: 'level v1.0',
    level: 'v1.0',
    options: { ...usual, admins: [peer.pem] },
    identities: [
      { ...one, roles: ['member'] },
      { title: 'a named administrator', pem: peer.pem, roles: ['member', 'admin'] },
    ],
  },
];

const revokedMember = issue({ issuer: root, units: ['client'], serial: 0xff });
const revoked = {
  title: 'the member',
  pem: revokedMember.pem,
  error: 'The certificate has been revoked',
};
const valid = { title: 'the member', pem: revokedMember.pem };
const lists = (...revocationLists: Uint8Array[]) => ({ ...usual, revocationLists });

export const revocationCases: readonly MspCase[] = [
  {
    title: 'a revocation list',
    options: lists(revoke({ issuer: root, serials: [1, 0xff, 3] })),
    identities: [revoked, one],
  },
  {
    title: 'a list in PEM, with a high s',
    options: {
      ...usual,
      revocationLists: [
        toPem(revoke({ issuer: root, serials: [0xff], hasHighS: true }), 'X509 CRL'),
      ],
    },
    identities: [revoked],
  },
  {
    title: 'a list signed with SHA-1',
    options: lists(revoke({ issuer: root, serials: [0xff], hash: 'sha1' })),
    identities: [revoked],
  },
  {
    title: 'an empty list and one of another authority',
    options: lists(
      revoke({ issuer: root, serials: [] }),
      revoke({ issuer: otherRoot, serials: [0xff] }),
    ),
    identities: [valid],
  },
  {
    title: 'a list that another authority has signed',
    options: lists(revoke({ issuer: root, serials: [0xff], signer: otherRoot })),
    identities: [valid],
  },
  {
    title: 'a list without a key ID',
    options: lists(revoke({ issuer: root, serials: [], hasKeyId: false })),
    identities: [{ ...one, error: 'authorityKeyIdentifier not found in certificate' }],
  },
];
