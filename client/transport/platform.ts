/** What the client uses of Node. For browsers, the field `browser` of `package.json` puts `browser-platform.ts` in its place. */
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { addToken } from './credentials.ts';
import type { Fetch } from './fetch.ts';
import { createNodeFetch } from './node-fetch.ts';

export type Platform = {
  readonly crypto: Crypto;
  readonly fetch: Fetch;
  /** Returns a function that sends requests as the owner of this token. `own`: the application's `fetch`. */
  addToken(token: string, own: Fetch | undefined): Fetch;
  /** Calls back when the work that is ready now is done, without waiting for any time. */
  soon(onIdle: () => void): void;
};

export const platform: Platform = {
  crypto: nodeCrypto,
  fetch: createNodeFetch(),
  addToken,
  soon: (onIdle) => void setImmediate(onIdle),
};
