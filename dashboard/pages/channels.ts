/** The channels of this orderer. Each has a dashboard of its own, at its base URL. */
import type { ChannelJson } from '../../api/formats/json-types.ts';
import { badge, type Column, card, table } from '../../api/pages/layout.ts';
import { type Child, h, link, prose } from '../../api/pages/markup.ts';
import { curlLine, ordererUrl } from '../api.ts';
import { formatCount } from '../format.ts';
import { emptyState, loadingNote, type Page, type PageContext } from '../page.ts';

export function createChannelsPage({ monitor }: PageContext): Page {
  return {
    getTitle: () => 'Channels',
    refresh: () => monitor.refreshChannels(),
    draw: () => drawChannels(monitor.channels),
    getCommands: () => [curlLine('v1/channels')],
  };
}

export function drawChannels(channels: readonly ChannelJson[] | undefined): Child {
  if (channels === undefined) return loadingNote;
  if (channels.length === 0) return h('div.card', emptyState('This orderer has joined no channel'));
  return card('Choose a channel', undefined, table('Channels', columns, channels));
}

const columns: readonly Column<ChannelJson>[] = [
  [
    'Channel',
    (channel) => [
      // Not `url`, which lacks the path of a proxy that sends no `X-Forwarded-Prefix`.
      link(`${ordererUrl.pathname}channels/${encodeURIComponent(channel.name)}/`, channel.name),
      channel.default && h('span.note', ' default'),
    ],
  ],
  [
    'State',
    ({ status, ready, notReady }) => [
      ready ? badge('good', 'ready') : badge('bad', status === 'active' ? 'not ready' : status),
      notReady.map((reason) => h('p.note', prose(`${reason}`))),
    ],
  ],
  ['Height', ({ height }) => formatCount(height), '.number'],
];
