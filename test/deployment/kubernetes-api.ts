/** A program that stands in for the Kubernetes API: it creates ConfigMaps, each name once. */
import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';

const [cert, key, token, namespace] = process.argv.slice(2);
const names = new Set<string>();

createServer({ cert, key }, async (request, response) => {
  const respond = (status: number, reason: string): void => {
    response.writeHead(status).end(JSON.stringify({ kind: 'Status', reason, message: reason }));
  };
  const isAllowed =
    request.headers.authorization === `Bearer ${token}` &&
    `${request.method} ${request.url}` === `POST /api/v1/namespaces/${namespace}/configmaps`;
  if (!isAllowed) return respond(403, 'Forbidden');
  const { name } = JSON.parse(await text(request)).metadata;
  if (names.has(name)) return respond(409, 'AlreadyExists');
  names.add(name);
  respond(201, 'Created');
}).listen(443, () => console.log('listening'));
