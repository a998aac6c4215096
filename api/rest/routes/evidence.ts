/**
 * Route that returns evidence of equivocation, with the config blocks needed to verify it offline.
 */

import { toBase64 } from '../../../base/text.ts';
import type { Evidence } from '../../../ledger/verify/evidence.ts';
import { arrayOf } from '../../formats/json-schema.ts';
import { isProblem } from '../../http/errors.ts';
import { jsonType } from '../../http/media-types.ts';
import { jsonResponse, noCache } from '../../http/responses.ts';
import { readConfigBlocksBelow } from '../config-blocks.ts';
import type { App } from '../context.ts';
import { responses } from '../schemas/operations.ts';
import { schemaRef } from '../schemas.ts';

export async function evidenceRoutes(app: App): Promise<void> {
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
        const configBlocks = await readConfigBlocksBelow(
          channel,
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
