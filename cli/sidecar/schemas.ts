/** The sidecar has the routes and parameters of an orderer. This file replaces the texts of `/openapi.json` that hold only there. */
import type { FastifySchema } from 'fastify';
import type { Schema } from '../../api/formats/json-schema.ts';
import { createSubmissionSchema } from '../../api/rest/submission-schema.ts';

const submitSchema = createSubmissionSchema({
  signing: "the sidecar signs with the application's key",
  wait: 'Stage to wait for. `decided` counts as `certified`, because nothing else proves a place. If it is not reached in time, the answer is 503 with `outcome: unknown`',
  success: 'All is certified, and the sidecar has verified that',
});

type Texts = { readonly summary?: string; readonly parameters?: Readonly<Record<string, string>> };

/** By operation. */
const texts: Readonly<Record<string, Texts>> = {
  findTransactionByKey: {
    summary:
      "Place, data or envelope of the certified transaction that has an idempotency key, by default one of the application's own",
    parameters: {
      identity: "For another writer's data: its public key or certificate, in PEM",
      mspId: "The MSP id of the writer. Default: the application's own, unless `identity` is given",
      line: 'The line of `verbatim submit --lines`',
      client:
        'For data that an orderer has signed: the name of the client that sent it, which is empty without credentials',
    },
  },
  getCheckpoint: { parameters: { covers: 'Has no effect at the sidecar' } },
  getPolicy: {
    summary:
      'The keys and the quorum that verify proofs (c2sp.org/tlog-policy), derived from block 0',
  },
  getReadiness: {
    summary: 'Readiness: 200 if the sidecar can do its job, else 503 with the cause',
  },
};

export function sidecarSchemaOf(schema: FastifySchema): FastifySchema {
  const { operationId = '', querystring } = schema;
  if (operationId === submitSchema.operationId) return submitSchema;
  const { summary, parameters = {} } = texts[operationId] ?? {};
  const properties = { ...((querystring as Schema)['properties'] as Record<string, Schema>) };
  for (const [name, description] of Object.entries(parameters))
    properties[name] = { ...properties[name], description };
  return {
    ...schema,
    ...(summary && { summary }),
    querystring: { ...(querystring as Schema), properties },
  };
}
