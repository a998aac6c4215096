/** A REST server with a fake orderer, access control and, if wanted, TLS. */

import { AccessControl, type AccessPolicy } from '../../api/access/access-control.ts';
import { type ClientEntry, ClientList, hashToken } from '../../api/access/client-list.ts';
import { createAddressList } from '../../api/access/rate-limits.ts';
import type { ServerOptions } from '../../api/rest/context.ts';
import { buildServer } from '../../api/rest/server.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FakeOptions, FakePort } from '../support/fake-port.ts';

type Test = { teardown(callback: () => unknown): void };

/** The token of each of these clients is its name. */
export const testClients: Readonly<Record<string, ClientEntry>> = {
  reader: { roles: ['reader'], tokenSha256: hashToken('reader') },
  writer: { roles: ['writer'], tokenSha256: hashToken('writer') },
  operator: { roles: ['operator'], tokenSha256: hashToken('operator') },
  suspended: { roles: [], tokenSha256: hashToken('suspended') },
  audit: { roles: ['reader'], commonName: 'audit.example.com' },
};

export const policyOf = (
  entries: Readonly<Record<string, ClientEntry>>,
  changes: Partial<AccessPolicy> = {},
): AccessPolicy => ({
  rule: { kind: 'clients', clients: new ClientList(new Map(Object.entries(entries))) },
  requestsPerSecond: 0,
  trustedProxies: createAddressList([]),
  ...changes,
});

export const bearer = (token: string | undefined): Record<string, string> =>
  token === undefined ? {} : { authorization: `Bearer ${token}` };

export async function startGuardedApi(
  t: Test,
  fake: FakeOptions = {},
  options: Pick<ServerOptions, 'getTls' | 'getKeys' | 'limits' | 'browsers'> = {},
) {
  const port = new FakePort({ signsForClients: true, ...fake });
  const state = { policy: policyOf(testClients) };
  const access = new AccessControl(() => state.policy);
  const errors: object[] = [];
  const logger = { error: (fields: object) => void errors.push(fields) };
  const app = buildServer(port, { crypto: nodeCrypto, access, logger, ...options });
  t.teardown(() => app.close());
  const plainUrl = await app.listen({ host: '127.0.0.1', port: 0 });
  const url = options.getTls === undefined ? plainUrl : plainUrl.replace('http', 'https');
  return { port, app, state, access, errors, url, tcpPort: Number(new URL(url).port) };
}
