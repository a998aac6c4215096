/** The tree of plugins with all routes. A new route goes into a plugin in `routes/`. */

import type { FastifyRequest } from 'fastify';
import type { HandlerResult } from '../http/responses.ts';
import { addBodyParser } from './bodies.ts';
import type { App } from './context.ts';
import { addRouteHooks, findChannel, rejectIf } from './hooks.ts';
import { addReadWaits } from './read-waits.ts';
import { sendResult } from './replies.ts';
import { query } from './route-schemas.ts';
import { administrationRoutes } from './routes/administration.ts';
import { blockRoutes } from './routes/blocks.ts';
import { chainRoutes } from './routes/chain.ts';
import { channelListRoutes } from './routes/channels.ts';
import { healthRoutes } from './routes/health.ts';
import { pageRoutes } from './routes/pages.ts';
import { proofRoutes } from './routes/proofs.ts';
import { storedBlockRoutes } from './routes/stored-blocks.ts';
import { streamRoutes } from './routes/stream.ts';
import { submitRoutes } from './routes/submit.ts';
import { transactionListRoutes } from './routes/transaction-lists.ts';
import { transactionRoutes } from './routes/transactions.ts';

export async function allRoutes(app: App): Promise<void> {
  app.addHook('onRoute', (route) => {
    if (route.method === 'GET') route.method = ['GET', 'HEAD'];
    route.schema = { querystring: query({}), ...route.schema };
    app.api.replaceHandler?.(route);
  });
  addRouteHooks(app);
  addBodyParser(app);
  app.register(channelRoutes, { prefix: '/v1' });
  app.register(channelRoutes, { prefix: '/v1/channels/:channel' });
  app.register(ordererRoutes);
}

/** Under `/v1` they serve the default channel. */
async function channelRoutes(app: App): Promise<void> {
  app.addHook('onRoute', (route) => {
    route.config = { ...route.config, isOfChannel: true };
  });
  if (app.api.replaceHandler === undefined) {
    app.addHook('onRequest', rejectIf(findChannel));
    addReadWaits(app);
  }
  sendResults(app);
  app.register(submitRoutes);
  app.register(transactionListRoutes);
  app.register(transactionRoutes);
  app.register(proofRoutes);
  app.register(blockRoutes);
  app.register(storedBlockRoutes);
  app.register(streamRoutes);
  app.register(chainRoutes);
  app.register(administrationRoutes);
}

async function ordererRoutes(app: App): Promise<void> {
  sendResults(app);
  app.register(channelListRoutes);
  app.register(healthRoutes);
  app.register(pageRoutes);
}

/** Lets handlers return a `HandlerResult`, so that they need no reply object. */
function sendResults(app: App): void {
  app.addHook('onRoute', (route) => {
    const handler = route.handler as (request: FastifyRequest) => Promise<HandlerResult>;
    route.handler = async (request, reply) => sendResult(reply, await handler(request));
  });
}
