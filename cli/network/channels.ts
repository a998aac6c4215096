/** Lists, joins and leaves the channels of one REST orderer. */

import { type ChannelJson, channels as channelsSchema } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import type { FetchInit } from '../../client/transport/fetch.ts';
import { defaultFetch, parseJson, readBody, readProblem } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { channelNameError } from '../../ledger/fabric/config-map.ts';
import { empty } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { fetchJson } from './health.ts';

/** Opening a channel creates its ledger, and leaving one deletes it. */
const changeTimeoutMs = 60_000;
const bodyBytesMax = 1024;

/** Throws if the orderer does not respond with such a list. Earlier versions have none. */
export async function listChannels(url: string): Promise<readonly ChannelJson[]> {
  const { channels } = await fetchJson(`${url}/v1/channels`, channelsSchema);
  // The names become parts of paths and URLs.
  return channels.filter(
    ({ name, notReady }) =>
      typeof name === 'string' && channelNameError(name) === undefined && Array.isArray(notReady),
  );
}

/** Succeeds also if orderer `id` has joined with this block before. */
export async function joinChannel(url: string, id: number, genesis: Uint8Array): Promise<void> {
  const headers = { 'content-type': 'application/octet-stream' };
  const body = readAnchor(nodeCrypto, genesis).genesis.bytes;
  await askOrderer(id, `${url}/v1/channels`, { method: 'POST', headers, body });
}

/** Removes the channel at orderer `id`, if it has it. `approval`: the signature of `deletionMessage`. */
export async function leaveChannel(url: string, id: number, name: string, approval?: Uint8Array) {
  const query = approval === undefined ? '' : `?approval=${toHex(approval)}`;
  await askOrderer(id, `${url}/v1/channels/${name}${query}`, { method: 'DELETE' });
}

/** Undefined for version 0.4, which deletes a channel without an approval. */
export async function fetchDeletionChallenge(url: string, id: number): Promise<string | undefined> {
  const body = await askOrderer(id, `${url}/v1/deletion-challenge`, { method: 'GET' });
  if (body === undefined) return undefined;
  const challenge = attempt(() => parseJson<{ challenge: unknown }>(body).challenge);
  if (typeof challenge === 'string' && /^[0-9a-f]{64}$/.test(challenge)) return challenge;
  throw new Failure('rejected', `Orderer ${id} has sent no valid challenge for the deletion.`);
}

/** Returns the body; undefined if what is to be read or deleted does not exist. */
async function askOrderer(id: number, url: string, init: FetchInit) {
  const signal = AbortSignal.timeout(changeTimeoutMs);
  const response = await defaultFetch(url, { ...init, signal }).catch(() => {
    throw new Failure('unreachable', `Orderer ${id} does not respond at ${new URL(url).origin}.`);
  });
  if (response.ok && init.method === 'GET')
    return readBody(response, bodyBytesMax).catch(() => empty);
  if (response.ok || (init.method !== 'POST' && response.status === 404))
    return void (await response.body?.cancel());
  const detail = (await readProblem(response))?.detail ?? `HTTP status ${response.status}.`;
  const advice =
    response.status === 403
      ? ' On several machines, copy clients.json of the network to each.'
      : '';
  throw new Failure('rejected', `Orderer ${id}: ${detail}${advice}`);
}

/** Throws a Failure unless a channel may have this name. */
export function requireChannelName(name: string, argument = '--channel'): void {
  if (channelNameError(name) === undefined) return;
  throw new Failure(
    'usage',
    `${argument} ${name}: use lowercase letters, digits, dots and hyphens, and begin with a letter.`,
  );
}
