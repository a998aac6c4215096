/** REST servers for the chains of a test, behind a replaced `fetch`. No request reaches a socket. */
import type { Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { platform } from '../../client/transport/platform.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { members } from '../support/model-chain.ts';
import { serveBlocks } from '../support/served-blocks.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { createTestApi } from '../support/test-api.ts';
import type { TwinChain } from '../support/twin-chain.ts';

export type Handler = (path: string, init: RequestInit) => Promise<Response>;

/** The address of a consenter in the config. */
export const urlOf = (id: number): string => `http://localhost:${members[id - 1]!.port}`;

/** Consenter 1 has the first chain, and so on. A test can add, wrap and delete `handlers`, by their origins. */
export async function mockOrderers(t: Test, chains: readonly TwinChain[]) {
  process.env['VERBATIM_HOME'] = await makeTempFolder(t);
  const handlers = new Map<string, Handler>();
  const asked = new Set<string>();
  const ports = chains.map(({ blocks, genesis }, index) => {
    const { app, port } = createTestApi(t);
    const chain = { ...port.main.chain(), genesis: toHex(channelConfig(nodeCrypto, genesis).hash) };
    serveBlocks(port.main, blocks);
    port.main.chain = () => ({ ...chain, height: blocks.length, oldest: port.main.oldest });
    port.main.consenter = members[index];
    port.main.clusterOverrides = { self: index + 1 };
    handlers.set(urlOf(index + 1), async (url, init) => {
      const { rawPayload, statusCode, headers } = await app.inject({
        url,
        headers: { ...(init.headers as object) },
      });
      return new Response(rawPayload, {
        status: statusCode,
        headers: headers as Record<string, string>,
      });
    });
    return port;
  });
  t.intercept(platform, 'fetch', {
    value: async (target: string, init: RequestInit) => {
      const { origin, pathname, search } = new URL(target);
      asked.add(origin);
      const cause = { code: 'ECONNREFUSED', syscall: 'connect' };
      return (
        handlers.get(origin)?.(pathname + search, init) ??
        Promise.reject(new TypeError('fetch failed', { cause }))
      );
    },
  });
  /** Orderer `id` answers some paths in another way. `truth` gives its real answer to any path. */
  const lie = (
    id: number,
    pattern: RegExp,
    answer: (
      truth: (other?: string) => Promise<Response>,
      path: string,
    ) => Response | Promise<Response>,
  ) => {
    const real = handlers.get(urlOf(id))!;
    handlers.set(urlOf(id), async (path, init) =>
      pattern.test(path) ? answer((other = path) => real(other, init), path) : real(path, init),
    );
  };
  return { urls: [...handlers.keys()], ports, handlers, asked, lie };
}

export const problemResponse = (status: number, code: string): Response =>
  Response.json({ status, code, detail: code }, { status });
