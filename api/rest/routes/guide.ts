/**
 * Routes that lead into the interface: at `/` the links for programs and the dashboard for browsers,
 * and a page for each problem code.
 */
import { writeDashboard } from '../../dashboard/html.ts';
import { writeProblem } from '../../dashboard/reference/page.ts';
import { problem, problems } from '../../http/errors.ts';
import { htmlType, jsonType, textType } from '../../http/media-types.ts';
import type { IndexJson } from '../../json-types.ts';
import { httpResponse, noCache, type OrdererRoute } from '../route.ts';
import { plainText } from '../schemas/values.ts';
import { schemaRef } from '../schemas.ts';
import { assetRoute, pageResponse } from './pages.ts';

const indexRoute: OrdererRoute = {
  scope: 'orderer',
  method: 'GET',
  path: '/',
  operationId: 'getIndex',
  summary: 'Links to the main resources; for browsers, the dashboard',
  produces: { [jsonType]: schemaRef('Index'), [htmlType]: plainText },
  handler({ port, prefix, accept }) {
    if (accept === htmlType) return pageResponse(writeDashboard);
    const links = {
      transactions: `${prefix}/v1/transactions`,
      blocks: `${prefix}/v1/blocks`,
      latest: `${prefix}/v1/blocks/latest`,
      stream: `${prefix}/v1/blocks/stream`,
      chain: `${prefix}/v1/chain`,
      cluster: `${prefix}/v1/cluster`,
      ready: `${prefix}/readyz`,
      reference: `${prefix}/openapi.json`,
      docs: `${prefix}/docs`,
    };
    const body: IndexJson = {
      name: 'verbatim',
      version: port.version,
      channel: port.defaultChannel ?? '',
      links,
    };
    return httpResponse(jsonType, JSON.stringify(body), noCache);
  },
};

/** The `type` of every problem document is a link to this route. */
const problemRoute: OrdererRoute = {
  scope: 'orderer',
  method: 'GET',
  path: '/problems/{code}',
  operationId: 'getProblemType',
  summary: 'Meaning and remedy of a problem code',
  produces: { [textType]: plainText, [htmlType]: plainText },
  handler({ path, accept }) {
    const code = path['code'] ?? '';
    const problemType = Object.entries(problems).find(([knownCode]) => knownCode === code)?.[1];
    if (problemType === undefined) return problem('not-found', `Unknown problem code "${code}".`);
    if (accept === htmlType)
      return pageResponse((assets) => writeProblem(assets, code, problemType));
    const { status, title, remedy } = problemType;
    const body = `${status} ${code}\n\n${title}.\n${remedy}\n`;
    return httpResponse(`${accept}; charset=utf-8`, body, noCache);
  },
};

export const guideRoutes = [problemRoute, indexRoute, assetRoute];
