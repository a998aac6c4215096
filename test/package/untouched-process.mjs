/**
 * Uses the library as an application does, and prints what that has changed in the process. It ends only
 * if nothing is left open. Arguments: the URL and the CA of an orderer, and a gateway that requires SASL.
 */
import events from 'node:events';
import http from 'node:http';
import https from 'node:https';
import tls from 'node:tls';
// Node wraps `process.chdir` when this module is loaded, also by its own `fetch`.
import 'node:worker_threads';

const [url, ca, gateway] = process.argv.slice(2);
const classes = [Object, Function, Array, String, Promise, Error, Uint8Array, Buffer, AbortSignal];
const watched = {
  ...{ globalThis, process, events, http, https, tls, JSON, Math, Reflect, console },
  ...Object.fromEntries(classes.map((each) => [each.name, each])),
  ...Object.fromEntries(classes.map((each) => [`${each.name}.prototype`, each.prototype])),
  environment: process.env,
};

/** It calls no getter, because those of Node load its `fetch`. */
function describeProcess() {
  const state = new Map([['max listeners', events.defaultMaxListeners]]);
  for (const name of process.eventNames()) state.set(String(name), process.listenerCount(name));
  for (const [name, object] of Object.entries(watched)) {
    for (const key of Reflect.ownKeys(object)) {
      const { value, get } = Object.getOwnPropertyDescriptor(object, key);
      state.set(`${name}.${String(key)}`, get ? 'lazy' : value);
    }
  }
  return state;
}

const before = describeProcess();
const library = await import('../../package/import.mjs');
const { Client, CoordinationClient, createEnvelope, createFetch, generateSigner } = library;
const client = new Client({ orderers: [url], token: 'reader', fetch: createFetch({ ca }) });
const { channel } = await client.chain();
createEnvelope({ channel, signer: generateSigner('p256').signer, data: new Uint8Array(1) });
const gateways = [gateway];
const refusal = await CoordinationClient.connect({ gateways }).catch(({ code }) => code);
await (await CoordinationClient.connect({ gateways, sasl: { user: 'a', password: 'a' } })).close();

const changes = [...describeProcess()]
  .filter(([name, value]) => before.get(name) !== 'lazy' && !Object.is(before.get(name), value))
  .map(([name]) => name);

console.log(JSON.stringify({ changes, refusal }));
