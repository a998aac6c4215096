/**
 * Route that returns evidence of equivocation, with the config blocks needed to verify it offline.
 */

import { toBase64 } from '../../../ledger/text.ts';
import type { Evidence } from '../../../ledger/verify/evidence.ts';
import { isProblem } from '../../http/errors.ts';
import { jsonType } from '../../http/media-types.ts';
import { readConfigBlocksBelow } from '../config-blocks.ts';
import { channelRoute, httpResponse, noCache } from '../route.ts';
import { arrayOf } from '../schemas/values.ts';
import { schemaRef } from '../schemas.ts';

export const evidenceRoute = channelRoute({
  method: 'GET',
  path: '/evidence',
  operationId: 'listEvidence',
  summary:
    'Proof of orderers that signed contradictory messages, verifiable offline; usually empty',
  parameters: {},
  produces: { [jsonType]: arrayOf(schemaRef('Evidence')) },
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
    return httpResponse(jsonType, JSON.stringify(list), noCache);
  },
});
