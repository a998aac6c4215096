/**
 * Routes that lead into the interface: at `/` the links for programs and the dashboard for browsers,
 * and a page for each problem code.
 */

import { text } from '../../formats/json-schema.ts';
import { problem, problems } from '../../http/errors.ts';
import { htmlType, jsonType, textType } from '../../http/media-types.ts';
import { httpResponse, jsonResponse, noCache } from '../../http/responses.ts';
import { writeDashboard } from '../../pages/html.ts';
import { writeProblem } from '../../pages/reference/page.ts';
import { checkJoined } from '../channel-urls.ts';
import type { App } from '../context.ts';
import { responses } from '../schemas/operations.ts';
import { named } from '../schemas/parameters.ts';
import { type JsonOf, schemaRef } from '../schemas.ts';
import { pageResponse } from './pages.ts';

export async function guideRoutes(app: App): Promise<void> {
  app.get('/', {
    schema: {
      operationId: 'getIndex',
      summary: 'Links to the main resources; for browsers, the dashboard',
      response: responses({ [jsonType]: schemaRef('Index'), [htmlType]: text }),
    },
    config: { role: 'none' },
    handler({ client, location: { name, prefix }, accept }) {
      const { port } = app.api;
      const isFabric = port.participation === undefined;
      if (accept === htmlType) return pageResponse((assets) => writeDashboard(assets, isFabric));
      const unknown = checkJoined(port, name, client);
      if (unknown !== undefined) return unknown;
      const links = {
        transactions: `${prefix}/v1/transactions`,
        blocks: `${prefix}/v1/blocks`,
        latest: `${prefix}/v1/blocks/latest`,
        stream: `${prefix}/v1/blocks/stream`,
        chain: `${prefix}/v1/chain`,
        cluster: `${prefix}/v1/cluster`,
        channels: `${prefix}/v1/channels`,
        ready: `${prefix}/readyz`,
        reference: `${prefix}/openapi.json`,
        docs: `${prefix}/docs`,
      };
      const body: JsonOf<'Index'> = {
        name: 'verbatim',
        version: port.version,
        channel: name ?? port.defaultChannel ?? '',
        links,
      };
      return jsonResponse(body, noCache);
    },
  });

  // The `type` of every problem document is a link to this route.
  app.get('/problems/:code', {
    schema: {
      operationId: 'getProblemType',
      summary: 'Meaning and remedy of a problem code',
      params: named({ code: text }),
      response: responses({ [textType]: text, [htmlType]: text }),
    },
    config: { role: 'none' },
    handler({ params: { code }, accept }) {
      const problemType = Object.entries(problems).find(([knownCode]) => knownCode === code)?.[1];
      if (problemType === undefined) return problem('not-found', `Unknown problem code "${code}".`);
      if (accept === htmlType)
        return pageResponse((assets) => writeProblem(assets, code, problemType));
      const { status, title, remedy } = problemType;
      const body = `${status} ${code}\n\n${title}.\n${remedy}\n`;
      return httpResponse(`${accept}; charset=utf-8`, body, noCache);
    },
  });
}
