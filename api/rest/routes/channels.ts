/** Routes that list, join and remove the channels of this orderer. */

import { matching } from '../../formats/json-schema.ts';
import type { ChannelJson, ChannelsJson } from '../../formats/json-types.ts';
import { problem } from '../../http/errors.ts';
import { jsonResponse, noCache, noContent, noStore } from '../../http/responses.ts';
import {
  type ChannelSummary,
  describeFailures,
  ParticipationError,
  passesAll,
} from '../../port.ts';
import type { ChannelLocation } from '../channel-urls.ts';
import type { App } from '../context.ts';
import {
  binaryBody,
  channelParams,
  contentOf,
  parameter,
  query,
  responses,
  returns,
} from '../route-schemas.ts';

const notAdministered = problem(
  'not-found',
  'The channels of a Fabric orderer are joined and removed with `osnadmin channel`.',
);

const approval = parameter(
  "The administrator's signature over this orderer's deletion challenge, in hex. Without it, the ledger is kept for a week, and joining with the same block 0 brings it back",
  matching('^([0-9a-f]{2}){1,256}$'),
);

const problemCodes = {
  exists: 'channel-conflict',
  'pending-removal': 'channel-conflict',
  'too-many': 'channel-conflict',
  invalid: 'config-invalid',
  missing: 'no-such-channel',
  failed: 'internal',
} as const;

/** Throws the problem for a `ParticipationError`, and any other error as it is. */
const rejectAsNot =
  (event: string) =>
  (error: unknown): never => {
    if (!(error instanceof ParticipationError)) throw error;
    throw problem(problemCodes[error.kind], `The channel was not ${event}: ${error.message}.`);
  };

export async function channelListRoutes(app: App): Promise<void> {
  const { port } = app.api;
  const toJson = (channel: ChannelSummary, { proxyPrefix }: ChannelLocation): ChannelJson => {
    const { name, status, height, checks } = channel;
    return {
      name,
      default: name === port.defaultChannel,
      status,
      height: String(height),
      ready: passesAll(checks),
      notReady: describeFailures(checks),
      ...(checks.some(({ needsRestart }) => needsRestart) && { needsRestart: true }),
      url: `${proxyPrefix}/channels/${name}`,
    };
  };

  app.get('/v1/channels', {
    schema: {
      operationId: 'listChannels',
      summary: 'The channels of this orderer, with their state and base URL',
      response: returns('Channels'),
    },
    handler({ location }) {
      const body: ChannelsJson = {
        channels: port.channels().map((channel) => toJson(channel, location)),
      };
      return jsonResponse(body, noCache);
    },
  });

  app.post('/v1/channels', {
    schema: {
      operationId: 'joinChannel',
      summary: 'For administrators: join the channel that begins with this block 0',
      body: binaryBody,
      response: responses(contentOf('Channel'), {
        headers: ['Location'],
        statuses: { 200: 'The channel was joined before', 201: 'Joined' },
      }),
    },
    config: { role: 'administrator' },
    async handler({ body, location }) {
      if (port.participation === undefined) return notAdministered;
      const joining = port.participation.join(Uint8Array.from(body));
      const { channel, isNew } = await joining.catch(rejectAsNot('joined'));
      const json = toJson(channel, location);
      return jsonResponse(json, { ...noStore, location: json.url }, isNew ? 201 : 200);
    },
  });

  app.get('/v1/deletion-challenge', {
    schema: {
      operationId: 'getDeletionChallenge',
      summary: 'For administrators: what the next approval to delete a channel must cover',
      response: returns('DeletionChallenge'),
    },
    config: { role: 'administrator' },
    async handler() {
      if (port.participation === undefined) return notAdministered;
      return jsonResponse({ challenge: await port.participation.challenge() }, noStore);
    },
  });

  app.delete('/v1/channels/:channel', {
    schema: {
      operationId: 'removeChannel',
      summary: 'For administrators: stop a channel on this orderer, and delete its ledger there',
      params: channelParams,
      querystring: query({ approval }),
      response: responses({}, { statuses: { 204: 'Removed' } }),
    },
    config: { role: 'administrator' },
    async handler({ params, query }) {
      if (port.participation === undefined) return notAdministered;
      const signature =
        query.approval === undefined ? undefined : Buffer.from(query.approval, 'hex');
      await port.participation.remove(params.channel, signature).catch(rejectAsNot('removed'));
      return noContent;
    },
  });
}
