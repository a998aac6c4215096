/** The certificates that Fabric's `cryptogen` made for the chains in `test/vectors/fabric`. */

import type { MspOptions } from '../../../support/fabric/msp-config.ts';
import { vector } from '../../../support/vectors.ts';

const folder = 'fabric/crypto-config-bft';

/** Certificates of identities, with the role that each has. */
export const ordererOrg = organization('ordererOrganizations/example.com', 'OrdererMSP', [
  ['orderer', 'orderers/orderer.example.com'],
  ['orderer', 'orderers/orderer5.example.com'],
  ['admin', 'users/Admin@example.com'],
]);
export const org1 = organization('peerOrganizations/org1.example.com', 'Org1MSP', [
  ['peer', 'peers/peer0.org1.example.com'],
  ['client', 'users/User1@org1.example.com'],
  ['admin', 'users/Admin@org1.example.com'],
]);
export const org2 = organization('peerOrganizations/org2.example.com', 'Org2MSP', [
  ['peer', 'peers/peer1.org2.example.com'],
  ['client', 'users/User1@org2.example.com'],
  ['admin', 'users/Admin@org2.example.com'],
]);

type Organization = {
  readonly options: MspOptions & { readonly name: string };
  readonly members: readonly { readonly role: string; readonly pem: Uint8Array }[];
};

function organization(
  path: string,
  name: string,
  members: readonly (readonly [role: string, path: string])[],
): Organization {
  const domain = path.slice(path.indexOf('/') + 1);
  const root = vector(`${folder}/${path}/msp/cacerts/ca.${domain}-cert.pem`);
  const ou = (role: string) => ({ name: role, certificate: root });
  return {
    options: {
      name,
      roots: [root],
      tlsRoots: [vector(`${folder}/${path}/msp/tlscacerts/tlsca.${domain}-cert.pem`)],
      nodeOus: {
        enable: true,
        client: ou('client'),
        peer: ou('peer'),
        admin: ou('admin'),
        orderer: ou('orderer'),
      },
    },
    members: members.map(([role, member]) => {
      const file = member.slice(member.indexOf('/') + 1);
      return { role, pem: vector(`${folder}/${path}/${member}/msp/signcerts/${file}-cert.pem`) };
    }),
  };
}
