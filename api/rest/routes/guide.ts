/** Routes that document the interface: the links at `/`, and a page for each problem code. */
import { problem, problems } from '../errors.ts';
import { htmlType, jsonType, textType } from '../media-types.ts';
import { httpResponse, noCache, type OrdererRoute } from '../route.ts';
import { plainText } from '../schemas.ts';

const indexRoute: OrdererRoute = {
  scope: 'orderer',
  method: 'GET',
  path: '/',
  summary: 'Links to the main resources',
  produces: { [jsonType]: { type: 'object' } },
  handler({ port, prefix }) {
    const links = {
      transactions: `${prefix}/v1/transactions`,
      blocks: `${prefix}/v1/blocks`,
      latest: `${prefix}/v1/blocks/latest`,
      stream: `${prefix}/v1/blocks/stream`,
      chain: `${prefix}/v1/chain`,
      cluster: `${prefix}/v1/cluster`,
      ready: `${prefix}/readyz`,
      reference: `${prefix}/openapi.json`,
    };
    const body = { name: 'verbatim', version: port.version, channel: port.defaultChannel, links };
    return httpResponse(jsonType, JSON.stringify(body), noCache);
  },
};

/** The `type` of every problem document is a link to this route. */
const problemRoute: OrdererRoute = {
  scope: 'orderer',
  method: 'GET',
  path: '/problems/{code}',
  summary: 'Meaning and remedy of a problem code',
  produces: { [textType]: plainText, [htmlType]: plainText },
  handler({ path, accept }) {
    const code = path['code'] ?? '';
    const problemType = Object.entries(problems).find(([knownCode]) => knownCode === code)?.[1];
    if (problemType === undefined) return problem('not-found', `Unknown problem code "${code}".`);
    const { status, title, remedy } = problemType;
    const body =
      accept === htmlType
        ? `<!doctype html><title>${code}</title><h1>${status} ${code}</h1><p>${title}.<p>${remedy}\n`
        : `${status} ${code}\n\n${title}.\n${remedy}\n`;
    return httpResponse(`${accept}; charset=utf-8`, body, noCache);
  },
};

export const guideRoutes = [problemRoute, indexRoute];
