/**
 * Creates a REST server with a fake orderer. Tests use `inject`, or let it listen on a free port.
 */

import type { Limits } from '../../api/http/limits.ts';
import { buildServer } from '../../api/rest/server.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FakeOptions, FakePort } from './fake-port.ts';

type Test = { teardown(callback: () => unknown): void };

export type TestApi = {
  readonly port: FakePort;
  readonly app: ReturnType<typeof buildServer>;
  /** Internal errors that the server logged. */
  readonly errors: object[];
};

export function createTestApi(
  t: Test,
  options: FakeOptions | FakePort = {},
  limits: Partial<Limits> = {},
): TestApi {
  const port = options instanceof FakePort ? options : new FakePort(options);
  const errors: object[] = [];
  const logger = { error: (fields: object) => void errors.push(fields) };
  const app = buildServer(port, { crypto: nodeCrypto, logger, limits });
  t.teardown(() => app.close());
  return { port, app, errors };
}

/** Like `createTestApi`, listening on a free port. */
export async function startTestApi(
  t: Test,
  options: FakeOptions | FakePort = {},
  limits: Partial<Limits> = {},
): Promise<TestApi & { readonly url: string; readonly tcpPort: number }> {
  const testApi = createTestApi(t, options, limits);
  const url = await testApi.app.listen({ host: '127.0.0.1', port: 0 });
  return { ...testApi, url, tcpPort: Number(new URL(url).port) };
}
