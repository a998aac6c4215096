/** What the client uses of a browser. */
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { type Fetch, withToken } from './fetch.ts';
import type { Platform } from './platform.ts';

const send: Fetch = (url, init) => fetch(url, init as RequestInit);

export const platform: Platform = {
  crypto: portableCrypto,
  fetch: send,
  // A page cannot open a key connection.
  addToken: (token, own) => withToken(token, own ?? send),
  soon: (onIdle) => queueMicrotask(onIdle),
};
