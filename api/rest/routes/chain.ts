/** Routes that describe a channel: the state of its chain, its orderers and their faults, and its last minutes. */

import { toBase64 } from '../../../base/text.ts';
import { createTurnQueue } from '../../../base/turn-queue.ts';
import type { Evidence } from '../../../ledger/verify/evidence.ts';
import { arrayOf, digest } from '../../formats/json-schema.ts';
import type { ChainJson, ClusterJson, StatisticsJson } from '../../formats/json-types.ts';
import { isProblem, problem } from '../../http/errors.ts';
import { jsonType, octetStreamType } from '../../http/media-types.ts';
import { httpResponse, jsonResponse, noCache, noStore } from '../../http/responses.ts';
import type { App } from '../context.ts';
import { integerParameter, parameter, query, responses, returns } from '../route-schemas.ts';
import { schemaRef } from '../schemas.ts';
import { formatTime } from '../text.ts';

export async function chainRoutes(app: App): Promise<void> {
  const { port } = app.api;
  app.get('/chain', {
    schema: {
      operationId: 'getChain',
      summary: 'Height, newest block hash, genesis hash and time of the chain',
      response: returns('Chain'),
    },
    config: { role: 'auditor' },
    handler({ channel }) {
      const { isCatchingUp } = channel.port;
      const { height, oldest, lastConfigBlock, time, ...rest } = channel.port.chain();
      const body: ChainJson = {
        ...rest,
        height: String(height),
        lastConfigBlock: String(lastConfigBlock),
        oldest: String(oldest),
        time: time === 0 ? null : formatTime(time),
        catchingUp: isCatchingUp,
      };
      return jsonResponse(body, noCache);
    },
  });

  // One signature in each turn of the event loop, however many clients ask. A limit that refused requests would
  // let one client keep the others from their proofs.
  const waitForTurn = createTurnQueue();
  app.get('/claim', {
    schema: {
      operationId: 'getClaim',
      summary:
        'The number of this orderer and the state of its chain, signed with a nonce of the client',
      querystring: query({ nonce: parameter('32 random bytes in hex', digest, '0'.repeat(64)) }),
      response: returns('Claim'),
    },
    config: { role: 'auditor' },
    async handler({ channel, query }) {
      await waitForTurn();
      const claim = await channel.port.claim(query.nonce);
      if (claim !== undefined) return jsonResponse(claim, noStore);
      return problem(
        'catching-up',
        'This orderer has not read its newest config yet, or its key cannot sign now.',
      );
    },
  });

  app.get('/summary', {
    schema: {
      operationId: 'getSummary',
      summary:
        'For other orderers: up to 5 MiB of the signed summary of the old blocks; empty if there is none',
      querystring: query({
        above: integerParameter(
          'Only a summary of a greater height',
          0,
          Number.MAX_SAFE_INTEGER,
          0,
        ),
        offset: integerParameter('First byte', 0, 2 ** 31, 0),
      }),
      response: returns(octetStreamType),
    },
    config: { isLarge: true },
    async handler({ channel, query: { above, offset } }) {
      return httpResponse(octetStreamType, await channel.port.summaryPiece(above, offset), noStore);
    },
  });

  app.get('/cluster', {
    schema: {
      operationId: 'getCluster',
      summary: 'The orderers of the channel, as seen by this one',
      response: returns('Cluster'),
    },
    async handler({ channel }) {
      const cluster = await channel.port.cluster();
      const { disk, certificateExpiresAtMs, clientsDigest, warnings } = port.localStatus?.() ?? {};
      const body: ClusterJson = {
        ...cluster,
        ...(disk && {
          disk: { freeBytes: String(disk.freeBytes), totalBytes: String(disk.totalBytes) },
        }),
        ...(certificateExpiresAtMs !== undefined && {
          certificateExpires: new Date(certificateExpiresAtMs).toISOString(),
        }),
        ...(clientsDigest !== undefined && { clientsDigest }),
        ...(warnings && { warnings }),
      };
      return jsonResponse(body, noCache);
    },
  });

  app.get('/statistics', {
    schema: {
      operationId: 'getStatistics',
      summary:
        'Height, view, transactions and latency at this orderer, for each of the last seconds',
      querystring: query({ seconds: integerParameter('Maximum number of samples', 1, 600, 600) }),
      response: returns('Statistics'),
    },
    async handler({ channel, query }) {
      const samples = (await channel.port.statistics()).slice(-query.seconds);
      const body: StatisticsJson = {
        samples: samples.map((sample) => ({
          time: new Date(sample.timeMs).toISOString(),
          height: String(sample.height),
          view: String(sample.view),
          transactions: sample.transactions,
          poolTransactions: sample.poolTransactions,
          latencyP50Ms: sample.latencyP50Ms ?? null,
          latencyP99Ms: sample.latencyP99Ms ?? null,
        })),
      };
      return jsonResponse(body, noStore);
    },
  });

  // Each piece of evidence gets the config blocks that are needed to verify it offline.
  app.get('/evidence', {
    schema: {
      operationId: 'listEvidence',
      summary:
        'Proof of orderers that signed contradictory messages, verifiable offline; usually empty',
      response: responses({ [jsonType]: arrayOf(schemaRef('Evidence')) }),
    },
    async handler({ channel }) {
      const list: Evidence[] = [];
      for (const item of await channel.port.evidence()) {
        const configBlocks = await channel.blockCache.readConfigsBelow(
          Number(item.members.configBlock) + 1,
        );
        if (isProblem(configBlocks)) return configBlocks;
        const blocks = configBlocks.map(toBase64);
        list.push({ ...item, members: { ...item.members, blocks } });
      }
      return jsonResponse(list, noCache);
    },
  });
}
