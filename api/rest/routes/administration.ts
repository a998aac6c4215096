/** Routes for the administrator's commands, which run on another machine than the orderer. */

import { splitList } from '../../../ledger/envelope.ts';
import { binary, described, digest, matching } from '../../formats/json-schema.ts';
import { problem } from '../../http/errors.ts';
import { octetStreamType } from '../../http/media-types.ts';
import { jsonResponse, noStore } from '../../http/responses.ts';
import { type Administration, ChannelStoppedError } from '../../port.ts';
import type { ChannelContext } from '../channel-contexts.ts';
import type { App } from '../context.ts';
import {
  binaryBody,
  bodyOf,
  integerParameter,
  parameter,
  query,
  returns,
} from '../route-schemas.ts';
import type { JsonOf } from '../schemas.ts';

/** Throws the problem for a channel of Fabric. */
function administrationOf({ port }: ChannelContext): Administration {
  if (port.administration !== undefined) return port.administration;
  throw problem('not-found', '`verbatim network` does not administer this orderer.');
}

const challenge = parameter(
  '32 random bytes in hex, which the orderer signs with each of its keys',
  digest,
  '0'.repeat(64),
);

const approval = parameter(
  "An administrator's signature for this orderer, in hex. With it, the block is only announced. When that has succeeded at all orderers that are left, a request without it appends the block",
  matching('^([0-9a-f]{2}){1,256}$'),
);

/** No orderer reports more voted blocks at once. */
const blocksMax = 1_000;

const approvals = parameter(
  'Signatures of the administrators for this orderer, in hex, separated by commas. With them the blocks are signed, and the orderer votes no more in this epoch. Without them they are only checked',
  matching('^([0-9a-f]{2}){1,256}(,([0-9a-f]{2}){1,256}){0,31}$'),
);

export async function administrationRoutes(app: App): Promise<void> {
  app.get('/installation', {
    schema: {
      operationId: 'getInstallation',
      summary:
        'For operators: the folder of this orderer, the addresses it knows, proofs of its keys',
      querystring: query({ challenge }),
      response: returns('Installation'),
    },
    config: { role: 'operator' },
    handler: async ({ channel, query }) =>
      jsonResponse(await administrationOf(channel).installation(query.challenge), noStore),
  });

  app.post('/scrub', {
    schema: {
      operationId: 'scrubFiles',
      summary: 'For operators: take one step of checking and repairing the stored files',
      querystring: query({
        step: integerParameter('0, or `next` of the last answer', 0, 2 ** 52, 0),
      }),
      body: bodyOf({ [octetStreamType]: described(binary, 'Empty.') }),
      response: returns('ScrubStep'),
    },
    config: { role: 'operator' },
    async handler({ channel: { port }, query }) {
      try {
        return jsonResponse(await port.scrub(query.step), noStore);
      } catch (error) {
        if (error instanceof ChannelStoppedError) throw error;
        return problem('internal', `The check has failed: ${(error as Error).message}.`);
      }
    },
  });

  app.post('/restart', {
    schema: {
      operationId: 'restartChannel',
      summary:
        'For operators: make a chain restart with a block that the administrators have signed',
      querystring: query({ approval }),
      body: binaryBody,
      response: returns('Restart'),
    },
    config: { role: 'operator' },
    async handler({ channel, body, query }) {
      const signature =
        query.approval === undefined ? undefined : Buffer.from(query.approval, 'hex');
      const why = await administrationOf(channel).restart(Uint8Array.from(body), signature);
      if (why !== undefined) return problem('config-invalid', `Restart block rejected: ${why}.`);
      return jsonResponse(
        { height: String(channel.port.height) } satisfies JsonOf<'Restart'>,
        noStore,
      );
    },
  });

  app.post('/restart/steps', {
    schema: {
      operationId: 'takeRestartStep',
      summary: 'For operators: one step of `verbatim network restart`, with a signed answer',
      body: binaryBody,
      response: returns('RestartAnswer'),
    },
    config: { role: 'operator' },
    handler: ({ channel, body }) => takeStep(administrationOf(channel), body),
  });

  app.post('/restart/questions', {
    schema: {
      operationId: 'askRestartQuestion',
      summary:
        'For the keys of other orderers: a step of `verbatim consortium restart` that changes nothing',
      body: binaryBody,
      response: returns('RestartAnswer'),
    },
    handler({ channel, client, body }) {
      const administration = administrationOf(channel);
      if (client.isOrderer) return takeStep(administration, body, true);
      return problem('not-an-operator', 'Only the key of an orderer may ask this.');
    },
  });

  app.get('/restart/blocks', {
    schema: {
      operationId: 'getVotedBlocks',
      summary:
        'For operators: the blocks that follow from the journal, and that a chain restart has to keep',
      response: returns('VotedBlocks'),
    },
    config: { role: 'operator' },
    handler: async ({ channel }) =>
      jsonResponse(await administrationOf(channel).reportVotedBlocks(), noStore),
  });

  app.post('/restart/blocks', {
    schema: {
      operationId: 'checkVotedBlocks',
      summary:
        'For operators: check or sign the blocks that follow from the journal of any orderer, each preceded by its length',
      querystring: query({ approvals }),
      body: binaryBody,
      response: returns('BlockVerdict'),
    },
    config: { role: 'operator' },
    async handler({ channel, body, query }) {
      const administration = administrationOf(channel);
      const blocks = splitList(Uint8Array.from(body), blocksMax);
      if (blocks === undefined)
        return problem('config-invalid', `The body is not a list of at most ${blocksMax} blocks.`);
      const signatures = query.approvals?.split(',').map((each) => Buffer.from(each, 'hex')) ?? [];
      return jsonResponse(await administration.checkVotedBlocks(blocks, signatures), noStore);
    },
  });
}

async function takeStep(administration: Administration, body: Uint8Array, isFromPeer?: true) {
  const answer = await administration.takeRestartStep(Uint8Array.from(body), isFromPeer);
  return answer
    ? jsonResponse(answer, noStore)
    : problem('config-invalid', 'The body is not a step of a chain restart.');
}
