/** The exit codes that a command gives the errors of the client library. `fetch` is a mock. */
import t from 'tap';
import { requestFailure } from '../../cli/client/connection.ts';
import { Client } from '../../client/client.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';
import { ResponseError } from '../../client/transport/request.ts';
import { Writer } from '../support/fake-port.ts';

const answering = (status: number, code: string) => () =>
  Response.json({ status, code, detail: code }, { status });
const withoutCredentials = answering(401, 'no-credentials');

function losingConnection(): never {
  throw new TypeError('fetch failed', { cause: { code: 'UND_ERR_SOCKET' } });
}

function submitTo(...orderers: (() => Response)[]): Promise<unknown> {
  const client = new Client({
    orderers: orderers.map((_, index) => `http://127.0.0.1/${index}`),
    retryMs: 0,
    fetch: async (url, { method }) =>
      method === 'POST' ? orderers[Number(url.split('/')[3])]!() : withoutCredentials(),
  });
  return client.submit(new Writer().envelope('a')).catch(requestFailure);
}

t.test('exit code: the answer of a lone survivor is not confirmed', async (t) => {
  const down = new TypeError('fetch failed');
  const errors = [down, down, down, new ResponseError('the orderer cannot rule out newer blocks')];
  t.match(requestFailure(new AggregateError(errors)), {
    exitCode: 4,
    message: /newer blocks.*VERBATIM_ASK_MEMBERS=false/,
  });
});

t.test('exit code: a rejection counts only if no orderer may have accepted', async (t) => {
  const others = [withoutCredentials, withoutCredentials];
  t.match(await submitTo(answering(503, 'pool-full'), ...others), { exitCode: 7 });
  t.match(await submitTo(losingConnection, withoutCredentials, ...others), { exitCode: 5 });
});

t.test('exit code: an abandoned block fails the verification', async (t) => {
  t.match(requestFailure(new AbandonedBlockError(3)), { exitCode: 6, message: /block 3/ });
});
