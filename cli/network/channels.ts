/** Lists, joins and leaves the channels of one REST orderer. */

import type { ChannelJson } from '../../api/json-types.ts';
import { channels as channelsSchema } from '../../api/json-types.ts';
import { defaultFetch, type FetchInit, readProblem } from '../../client/request.ts';
import { channelNameError } from '../../ledger/fabric/config-map.ts';
import { Failure } from '../terminal/failure.ts';
import { escapeForTerminal } from '../terminal/terminal-text.ts';
import { fetchJson } from './health.ts';

/** Opening a channel creates its ledger, and leaving one deletes it. */
const changeTimeoutMs = 60_000;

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
export function joinChannel(url: string, id: number, genesis: Uint8Array): Promise<void> {
  const headers = { 'content-type': 'application/octet-stream' };
  return changeChannels(id, `${url}/v1/channels`, { method: 'POST', headers, body: genesis });
}

/** Deletes the ledger of the channel at orderer `id`, if it has one. */
export function leaveChannel(url: string, id: number, name: string): Promise<void> {
  return changeChannels(id, `${url}/v1/channels/${name}`, { method: 'DELETE' });
}

async function changeChannels(id: number, url: string, init: FetchInit): Promise<void> {
  const signal = AbortSignal.timeout(changeTimeoutMs);
  const response = await defaultFetch(url, { ...init, signal }).catch(() => {
    throw new Failure('unreachable', `Orderer ${id} does not respond at ${new URL(url).origin}.`);
  });
  if (response.ok || (init.method === 'DELETE' && response.status === 404))
    return void (await response.body?.cancel());
  const detail = (await readProblem(response))?.detail ?? `HTTP status ${response.status}.`;
  const advice =
    response.status === 403
      ? ' On several machines, copy clients.json of the network to each.'
      : '';
  throw new Failure(
    'rejected',
    `Orderer ${id}: ${escapeForTerminal(Buffer.from(detail))}${advice}`,
  );
}

/** Throws a Failure unless a channel may have this name. */
export function requireChannelName(name: string, argument = '--channel'): void {
  if (channelNameError(name) === undefined) return;
  throw new Failure(
    'usage',
    `${argument} ${name}: use lowercase letters, digits, dots and hyphens, and begin with a letter.`,
  );
}
