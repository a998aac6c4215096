/**
 * A fake orderer for tests of process management: serves `/readyz`, and exits on SIGINT and SIGTERM.
 * The file `fault` in its home makes it `fail` at the start, or stay `unready`.
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';

const home = process.argv.at(-1) ?? '';
const { listen } = JSON.parse(readFileSync(join(home, 'orderer.json'), 'utf8')).api;
const fault = readFault();
if (fault === 'fail') {
  console.error('cannot open the journal');
  process.exit(1);
}

const unready = { quorum: { status: 'fail', observed: '1', hint: 'no connection to 2' } };
createServer((_request, response) => {
  const isReady = fault !== 'unready';
  response.writeHead(isReady ? 200 : 503, { 'content-type': 'application/json' });
  response.end(
    JSON.stringify(isReady ? { status: 'pass', checks: {} } : { status: 'fail', checks: unready }),
  );
}).listen(Number(listen.split(':')[1]), '127.0.0.1');
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(0));

function readFault(): string {
  try {
    return readFileSync(join(home, 'fault'), 'utf8');
  } catch {
    return '';
  }
}
