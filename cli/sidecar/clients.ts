/** Gives the sidecar its client, and a new one when a renewed pass names other addresses of orderers. */
import { Client } from '../../client/client.ts';
import { descendsFrom, rootOf } from '../../client/light/configs.ts';
import { findPass, trustedBytes } from '../client/anchors.ts';
import { ordererUrls } from '../client/connection.ts';
import { printRestart } from '../terminal/output.ts';
import { sidecarCrypto as crypto } from './crypto.ts';
import type { Log } from './outage-log.ts';

/** An application soon learns that too few orderers answer, and decides itself how long it goes on. */
const retryMs = 10_000;

const createClient = (orderers: readonly string[], genesis: Uint8Array): Client =>
  new Client({ orderers, trust: { crypto, genesis }, retryMs, onRestart: printRestart });

/** Returns the function that gives the client in use. `genesis`: the trusted block 0, or a trust anchor. */
export function openClients(
  orderers: readonly string[],
  genesis: Uint8Array,
  log: Log,
): () => Client {
  let client = createClient(orderers, genesis);
  let [pass, given, root] = [findPass(), ordererUrls(), rootOf(crypto, genesis)];
  if (pass === undefined) return () => client;
  return () => {
    const renewed = findPass()!;
    if (renewed === pass) return client;
    pass = renewed;
    const urls = ordererUrls();
    // The client in use knows which blocks were seen, so it stays if it can.
    if (new Set(urls).symmetricDifference(new Set(given)).size === 0) return client;
    given = urls;
    if (descendsFrom(renewed.config, root)) root = renewed.config;
    client = createClient([...new Set(urls)], trustedBytes(root));
    log('info', 'the pass names other orderers', { orderers: urls });
    return client;
  };
}
