/** Decides who may use the sidecar, and so read the chain and sign with the application's key. */
import assert from 'node:assert';
import { BlockList, type Socket } from 'node:net';
import { AccessControl, type AccessPolicy } from '../../api/access/access-control.ts';
import { ClientList, hashToken } from '../../api/access/client-list.ts';
import { readToken } from '../../orderer/files/tls-files.ts';
import { isOwnConnection } from '../../orderer/host/client-access.ts';
import { findPeerUser } from '../../rdma-binding/socket-owner.ts';
import { readRenewable } from '../client/renewed-files.ts';
import type { Log } from './outage-log.ts';

const policyOf = (rule: AccessPolicy['rule']): AccessPolicy => ({
  rule,
  requestsPerSecond: 0,
  trustedProxies: new BlockList(),
});

/** Serves whoever has the token in this file, or without one only the user that runs it. Throws if the file cannot be used. */
export function openAccess(tokenFile: string | undefined, log: Log): AccessControl {
  if (tokenFile === undefined) {
    const remedy =
      'this sidecar serves only the user that runs it. Run both as the same user, or start the sidecar with --token-file, and send that token as `Authorization: Bearer <token>`.';
    let hasLogged = false;
    // A shipper may tell nobody that it is refused.
    const isOwner = (socket: Socket): boolean => {
      if (isOwnConnection(socket)) return true;
      // A connection that its client has closed has no user.
      if (hasLogged || findPeerUser(socket) === undefined) return false;
      log('info', 'a connection of another user gets only the probes', { cause: remedy });
      hasLogged = true;
      return false;
    };
    const policy = policyOf({ kind: 'owner', isOwner, remedy });
    return new AccessControl(() => policy);
  }
  const read = (): AccessPolicy => {
    const entry = { roles: ['writer'], tokenSha256: hashToken(readToken(tokenFile)) } as const;
    const clients = new ClientList(new Map([['application', entry]]));
    return policyOf({ kind: 'clients', clients });
  };
  const getPolicy = readRenewable({ files: [tokenFile], read });
  return new AccessControl(() => getPolicy() ?? assert.fail('a token file is not optional'));
}
