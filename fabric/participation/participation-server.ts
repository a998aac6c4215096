/**
 * The channel participation API: `osnadmin` and scripts join, list, update and remove channels of
 * this orderer with it. Statuses and texts are those of Fabric 3.1.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { BrowserAccess } from '../../api/http/browser-access.ts';
import { attempt } from '../../base/attempt.ts';
import {
  createManagementServer,
  type ManagementOptions,
  sendJson,
  sendText,
} from '../../orderer/host/operations/management-server.ts';
import { notFoundText } from '../operations/routes.ts';
import { type Answer, ApiError, type Methods } from './answers.ts';
import {
  channelMethods,
  fetchBlock,
  listMethods,
  type ParticipationContext,
} from './channel-requests.ts';
import { restartMethods } from './restart-requests.ts';
import { type ScrubContext, scrubMethods } from './scrub-requests.ts';

export type ParticipationOptions = ParticipationContext &
  ManagementOptions & {
    /** Host names of this orderer. Web pages under other names are refused. */
    readonly names: readonly string[];
    /** False: every request is refused. */
    readonly enabled: boolean;
    readonly scrub: ScrubContext;
  };

const basePattern = /^\/participation\/v1(\/|$)/;
/** The name of a channel, and what follows it: `/blocks/<id>`, `/scrub`, or `/restart` with its part. */
const channelsPattern =
  /^\/participation\/v1\/channels(?:\/([^/]+)(\/blocks\/([^/]+)|\/scrub|\/restart(\/blocks|\/steps)?)?)?$/;

/** The caller calls `listen`. */
export function createParticipationServer(options: ParticipationOptions): Server {
  const browsers = new BrowserAccess({ names: options.names });
  return createManagementServer(options, async (request, response, path) => {
    if (!basePattern.test(path)) return sendText(response, 404, notFoundText);
    try {
      if (browsers.check(request) !== undefined)
        throw new ApiError(403, 'web pages of other sites may not use this API');
      if (!options.enabled) throw new ApiError(503, 'channel participation API is disabled');
      const methods = findMethods(options, path);
      if (methods === undefined) sendText(response, 404, notFoundText);
      else sendAnswer(response, await serve(methods, request));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.allow.length > 0) response.setHeader('Allow', error.allow.join(', '));
      sendJson(response, error.status, { error: error.message });
    }
  });
}

/** The methods of the resource at `path`; undefined if there is none. */
function findMethods(context: ParticipationOptions, path: string): Methods | undefined {
  if (/^\/participation\/v1\/?$/.test(path)) {
    const headers = { Location: '/participation/v1/channels' };
    return { GET: () => ({ status: 302, headers }) };
  }
  const [isMatch, encoded, rest, block, restartPart] = channelsPattern.exec(path) ?? [];
  if (encoded === undefined) return isMatch === undefined ? undefined : listMethods(context);
  const name = decodeText(encoded);
  if (block !== undefined) return { GET: () => fetchBlock(context, name, decodeText(block)) };
  if (rest === '/scrub') return scrubMethods(context.scrub, encoded);
  if (rest !== undefined) return restartMethods(context, name, restartPart);
  return encoded === '_scrub'
    ? scrubMethods(context.scrub, undefined)
    : channelMethods(context, name);
}

async function serve(methods: Methods, request: IncomingMessage): Promise<Answer> {
  const { method = '', headers } = request;
  const respond = Object.hasOwn(methods, method) ? methods[method] : undefined;
  if (respond === undefined)
    throw new ApiError(405, `invalid request method: ${method}`, Object.keys(methods));
  const type = headers['content-type'] ?? '';
  if (['POST', 'PUT'].includes(method) && !type.startsWith('multipart/form-data'))
    throw new ApiError(400, `unsupported Content-Type: [${type}]`);
  const { accept = '' } = headers;
  if (accept !== '' && !/application\/(json|\*)|\*\/\*/.test(accept))
    throw new ApiError(406, 'response Content-Type is application/json only');
  return respond(request);
}

function sendAnswer(response: ServerResponse, { status, headers = {}, body }: Answer): void {
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  if (body === undefined) response.writeHead(status).end();
  else if (!(body instanceof Uint8Array)) sendJson(response, status, body);
  else response.writeHead(status, { 'Content-Type': 'application/octet-stream' }).end(body);
}

/** Decodes `%` sequences. Malformed ones stay, and make the name invalid. */
function decodeText(text: string): string {
  return attempt(() => decodeURIComponent(text)) ?? text;
}
