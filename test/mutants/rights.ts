/** Mutants that break the promise that clients, administrators and peers can do only what their rights allow. */
import type { Mutant } from './mutant.ts';

export const rights: readonly Mutant[] = [
  // The REST interface, and the transport
  {
    id: 'M146',
    bug: 'gives every client every role',
    file: 'api/access/roles',
    was: 'client.roles.has(role)',
    becomes: 'true',
    tests: ['api/access'],
  },
  {
    id: 'M147',
    bug: 'takes an unknown token for no token',
    file: 'api/access/access-control',
    was: "clients.findByToken(bearer[1] ?? '') ??",
    becomes: "clients.findByToken(bearer[1] ?? '') ?? clients.anonymous ??",
    tests: ['api/access'],
  },
  {
    id: 'M148',
    bug: 'accepts a client certificate that no trusted authority issued',
    file: 'api/access/access-control',
    was: '!socket.authorized',
    becomes: 'false',
    tests: ['api/tls'],
  },
  {
    id: 'M151',
    bug: 'lets any client submit to a channel that does not verify signatures',
    file: 'api/rest/request-checks',
    was: "channel.writersAt(channel.height) === 'listed'",
    becomes: 'true',
    tests: ['api/access'],
  },
  {
    id: 'M155',
    bug: 'fast path: does not check the client',
    file: 'api/rest/submission-server',
    was: "authorise(access, 'writer',",
    becomes: "authorise(access, 'none',",
    tests: ['api/access'],
  },
  {
    id: 'M1040',
    bug: 'takes any key for that of an orderer',
    file: 'api/access/orderer-clients',
    was: 'return findVerdict(key, channel, 2 * verdictAgeMaxMs) ? newcomer : undefined',
    becomes: 'return orderer',
    tests: ['api/key-connections'],
  },
  {
    id: 'M108',
    bug: 'grants memory to a peer with an invalid proof',
    file: 'orderer/transport/pending-connections',
    was: 'handshake.verifyProof(bytes) && ',
    becomes: 'handshake.verifyProof(bytes), ',
    tests: ['transport/transport-tcp-pending-connections'],
  },
  // Config updates, and Fabric
  {
    id: 'M133',
    bug: 'applies a config update that half of the administrators approved',
    file: 'ledger/updates/update',
    was: 'count > total / 2',
    becomes: 'count >= total / 2',
    tests: ['ledger/config/update'],
  },
  {
    id: 'M129',
    bug: 'applies a config update that does not satisfy the policy of an element',
    file: 'ledger/fabric/authorise',
    was: 'signers.check(policy)',
    becomes: 'undefined',
    tests: ['ledger/fabric/update'],
  },
  {
    id: 'M130',
    bug: 'counts an invalid signature for a policy',
    file: 'ledger/fabric/policies',
    was: ' && identity.key.verify(data, signature)',
    becomes: '',
    tests: ['ledger/fabric/policies'],
  },
  {
    id: 'M137',
    bug: 'Deliver: serves a client that is not a reader',
    file: 'fabric/grpc/deliver',
    was: 'config.evaluate(policy, [request])',
    becomes: 'undefined',
    tests: ['fabric/grpc/deliver'],
  },
  // The coordination service
  {
    id: 'M110',
    bug: 'sets the data of a node without the permission write',
    file: 'coordination/state/writes',
    was: 'transaction.permits(node, permission, session.identities)',
    becomes:
      "(request.kind === 'setData' || transaction.permits(node, permission, session.identities))",
    tests: ['coordination/rights'],
  },
  {
    id: 'M124',
    bug: 'SASL: accepts a wrong password',
    file: 'coordination/sasl/digest-md5',
    was: 'isEqual && password !== undefined',
    becomes: 'password !== undefined',
    tests: ['coordination/gateway-sasl'],
  },
];
