/**
 * Verbatim's REST interface for the channels of this orderer. Each channel has a base URL of its own,
 * `/channels/<name>`, and serves the requests in its own thread (`channel-rest.ts`).
 */
import { randomUUID } from 'node:crypto';
import {
  Agent,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import { BrowserAccess } from '../../api/http/browser-access.ts';
import { type Problem, problem } from '../../api/http/errors.ts';
import {
  createHttpServer,
  type HttpServerOptions,
  rejectOnSocket,
} from '../../api/http/http-server.ts';
import { defaultLimits } from '../../api/http/limits.ts';
import { forwardedPrefix, sendProblem } from '../../api/http/respond.ts';
import { keepConnection } from '../../api/limits/connection-limit.ts';
import { descriptorsMax } from '../../api/limits/descriptors.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { Channel, Registrar } from '../channels/channel.ts';
import type { RestOptions } from '../channels/thread-messages.ts';
import { forwardRequest } from './forward-request.ts';

export type RestServerOptions = RestOptions & {
  readonly registrar: Pick<Registrar, 'onChange'> & {
    /** In the order of their names. */
    readonly channels: readonly Pick<Channel, 'name'>[];
    /** The Unix socket of a channel; undefined while it does not run. */
    openRest(channel: string, options: RestOptions): Promise<string | undefined>;
  };
  /** Undefined: plain HTTP. */
  readonly getTls: HttpServerOptions['getTls'];
  readonly log: Log;
};

/** The channel of a request, the path there, and the part of the path that it does not see. */
type Target = { readonly channel: string; readonly path: string; readonly prefix: string };

/** Shorter than the time after which the channel closes an idle connection. */
const idleTimeoutMs = 30_000;
/** A forwarded request takes three descriptors, and a connection to this server may have one. */
const descriptorsEach = 3;

/** The caller calls `listen`. */
export function createRestServer({
  registrar,
  getTls,
  log,
  ...options
}: RestServerOptions): Server {
  const agent = new Agent({ keepAlive: true, timeout: idleTimeoutMs });
  const access = new BrowserAccess(options.browsers);
  // At most half of what clients may take, so that readers here leave room for peers.
  const descriptors = Math.min(defaultLimits.connectionsMax, descriptorsMax / 4);
  const connectionsMax = Math.floor(descriptors / descriptorsEach);

  const refuse = (request: IncomingMessage, response: ServerResponse, reason: Problem): void =>
    sendProblem(request, response, access.check(request) ?? reason, {
      'x-request-id': randomUUID(),
    });
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    // All clients that reach this server may read.
    keepConnection(request.socket);
    const names = registrar.channels.map(({ name }) => name);
    const target = findTarget(request.url ?? '/', names);
    if (target === undefined) return refuse(request, response, unknownChannel(names));
    const { channel, path } = target;
    const socketPath = await registrar.openRest(channel, options);
    if (socketPath === undefined) {
      const detail = `Channel "${channel}" is not running on this orderer.`;
      return refuse(request, response, problem('catching-up', detail));
    }
    const prefix = forwardedPrefix(request) + target.prefix;
    const onError = (error: Error): void => {
      log({ level: 'warn', message: 'request not forwarded', channel, why: error.message });
      const detail = `Channel "${channel}" has stopped on this orderer.`;
      refuse(request, response, problem('shutting-down', detail));
    };
    forwardRequest(request, response, { agent, socketPath, path, prefix, onError });
  };

  const limits = { ...defaultLimits, connectionsMax };
  const listener: RequestListener = (request, response) => void serve(request, response);
  const server = createHttpServer(limits, listener, { getTls, descriptorsEach });
  server.on('clientError', (error, socket) => rejectOnSocket(error, socket as never, randomUUID()));
  // The first client would wait for seconds on a busy machine.
  const openAll = (): void => {
    for (const { name } of registrar.channels) void registrar.openRest(name, options);
  };
  const unsubscribe = registrar.onChange(openAll);
  openAll();
  server.on('close', () => {
    unsubscribe();
    agent.destroy();
  });
  return server;
}

/**
 * `/channels/<name>/…` is the base URL of a channel. The paths of the interface that name a channel
 * lead there, too, and all others to the only channel. Explanations are the same in all channels.
 */
function findTarget(url: string, names: readonly string[]): Target | undefined {
  const [, prefix = '', base = '', path = ''] =
    /^((?:\/v1)?\/channels\/([^/?]+))(.*)$/s.exec(url) ?? [];
  if (names.includes(base)) {
    if (prefix.startsWith('/v1')) return { channel: base, path: url, prefix: '' };
    return { channel: base, path: path.startsWith('/') ? path : `/${path}`, prefix };
  }
  const [first] = names;
  if (first === undefined || base !== '') return undefined;
  const isExplanation = /^\/(problems\/|assets\/|docs|openapi\.json|livez)/.test(url);
  return names.length === 1 || isExplanation
    ? { channel: first, path: url, prefix: '' }
    : undefined;
}

function unknownChannel(names: readonly string[]): Problem {
  const detail =
    names.length === 0
      ? 'This orderer has joined no channel.'
      : `The URL must begin with one of ${names.map((name) => `/channels/${name}`).join(', ')}.`;
  return problem('no-such-channel', detail);
}
