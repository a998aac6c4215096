/** What policies can require of a signer. */
import { nodeCertificates } from '../../../../../ledger/crypto/node.ts';
import { bytesField, concat, uintField } from '../../../../../ledger/protobuf.ts';
import { issue } from '../../../../support/fabric/certificate-writer.ts';
import { principals, serializedIdentity } from '../../../../support/fabric/msp-config.ts';
import { client, type MspCase, otherIntermediate, otherRoot, peer, root, usual } from './case.ts';

const highS = issue({ issuer: root, units: ['client', 'sales'], hasHighS: true });
const identities = [
  { title: 'client', pem: client.pem },
  { title: 'peer', pem: peer.pem },
  { title: 'high s', pem: highS.pem },
  { title: 'below', pem: issue({ issuer: otherIntermediate, units: ['client', 'sales'] }).pem },
];
const all = ['client', 'peer', 'high s', 'below'];
const clients = ['client', 'high s', 'below'];

const ofRoot = nodeCertificates.hash('sha256', root.der);
const ofIntermediate = nodeCertificates.hash('sha256', otherIntermediate.der, otherRoot.der);
const { role, organizationalUnit, identity, anonymity, combined } = principals;
/** An extension of protobuf's varint, which Go reads as an int32. */
const wrapped = (value: number) => value + 2 ** 32;

const usualPrincipals = [
  { title: 'member', principal: role('Org', 'member'), satisfiedBy: all },
  { title: 'client', principal: role('Org', 'client'), satisfiedBy: clients },
  { title: 'client of another organisation', principal: role('Org2', 'client'), satisfiedBy: [] },
  {
    title: 'an unknown role',
    principal: bytesField(2, concat([bytesField(1, Buffer.from('Org')), uintField(2, 5)])),
    satisfiedBy: [],
  },
  { title: 'nothing', principal: new Uint8Array(0), satisfiedBy: [] },
  { title: 'a malformed role', principal: bytesField(2, Uint8Array.of(0x0a, 9)), satisfiedBy: [] },
  { title: 'an unknown kind', principal: uintField(1, 5), satisfiedBy: [] },
  {
    title: 'a unit',
    principal: organizationalUnit('Org', 'sales', ofRoot),
    satisfiedBy: ['high s'],
  },
  {
    title: 'a unit of the intermediate',
    principal: organizationalUnit('Org', 'sales', ofIntermediate),
    satisfiedBy: ['below'],
  },
  {
    title: 'a unit of any authority',
    principal: organizationalUnit('Org', 'sales', new Uint8Array(0)),
    satisfiedBy: [],
  },
  {
    title: 'an identity',
    principal: identity(serializedIdentity('Org', client.pem)),
    satisfiedBy: ['client'],
  },
  {
    title: 'an identity with text behind it',
    principal: identity(serializedIdentity('Org', `${client.pem}text`)),
    satisfiedBy: ['client'],
  },
  {
    title: 'an identity with a high s',
    principal: identity(serializedIdentity('Org', highS.pem)),
    satisfiedBy: ['high s'],
  },
  {
    title: 'an identity of another organisation',
    principal: identity(serializedIdentity('Org2', client.pem)),
    satisfiedBy: [],
  },
  { title: 'no identity', principal: identity(Uint8Array.of(1, 2, 3)), satisfiedBy: [] },
];

const newPrincipals = [
  { title: 'a known signer', principal: anonymity(0), satisfiedBy: all },
  { title: 'an anonymous signer', principal: anonymity(1), satisfiedBy: [] },
  { title: 'an unknown anonymity', principal: anonymity(2), satisfiedBy: [] },
  {
    title: 'a malformed anonymity',
    principal: concat([uintField(1, 3), bytesField(2, Uint8Array.of(0x0a, 9))]),
    satisfiedBy: [],
  },
  {
    title: 'a client with a unit',
    principal: combined(role('Org', 'client'), organizationalUnit('Org', 'sales', ofRoot)),
    satisfiedBy: ['high s'],
  },
  {
    title: 'nested ones',
    principal: combined(combined(combined(role('Org', 'client')), anonymity(0))),
    satisfiedBy: clients,
  },
  { title: 'a combination of none', principal: combined(), satisfiedBy: [] },
  {
    title: 'a combination with an empty one',
    principal: combined(role('Org', 'client'), combined()),
    satisfiedBy: [],
  },
  {
    title: 'a kind beyond 32 bits',
    principal: concat([uintField(1, wrapped(3))]),
    satisfiedBy: all,
  },
];

const options = {
  ...usual,
  intermediates: [otherIntermediate.pem],
  roots: [root.pem, otherRoot.pem],
};

export const principalCases: readonly MspCase[] = [
  {
    title: 'principals',
    options,
    identities,
    principals: [...usualPrincipals, ...newPrincipals],
  },
  {
    title: 'principals at level v1.1',
    level: 'v1.1',
    options,
    identities,
    principals: [
      ...usualPrincipals,
      ...newPrincipals.map((each) => ({ ...each, satisfiedBy: [] })),
    ],
  },
  {
    title: 'units with SHA-384',
    options: { ...options, hashes: ['SHA2', 'SHA384'] },
    identities,
    principals: [
      {
        title: 'a unit',
        principal: organizationalUnit('Org', 'sales', nodeCertificates.hash('sha384', root.der)),
        satisfiedBy: ['high s'],
      },
    ],
  },
  {
    title: 'units with SHA3-256',
    options: { ...options, hashes: ['SHA3', 'SHA3_256'] },
    identities,
    principals: [
      {
        title: 'a unit',
        principal: organizationalUnit('Org', 'sales', nodeCertificates.hash('sha3-256', root.der)),
        satisfiedBy: ['high s'],
      },
    ],
  },
];
