/** `npm run bench:sidecar` compares, in turns, how fast lists are signed and certified through the sidecar and by the library. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { apiUrl, genesisFile, keyFile } from '../../cli/network/home.ts';
import { Client, createEnvelope, defaultCrypto, signerFromPem } from '../../package/client.ts';
import { startNetwork } from '../networks/network.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { startSidecar } from '../networks/sidecar.ts';

const [rounds, roundMs, writerCount] = [7, 3_000, 4];
const lines = Array.from({ length: 100 }, () => JSON.stringify('x'.repeat(98)));

const teardowns: (() => unknown)[] = [];
const owner = { teardown: (step: () => unknown) => void teardowns.unshift(step) };
const network = await startNetwork(owner);
const url = await startSidecar(
  owner,
  { VERBATIM_HOME: network.home },
  await reserveBasePort(owner),
);
const signer = signerFromPem(readFileSync(keyFile(network.home, 'client'), 'utf8'));
const client = new Client({
  orderers: network.orderers.map((id) => apiUrl(network, id)),
  trust: { crypto: defaultCrypto, genesis: readFileSync(genesisFile(network.home)) },
});

type Submit = () => Promise<readonly { readonly status: number }[]>;
const byLibrary: Submit = () =>
  client.submitList(lines.map((data) => createEnvelope({ channel: 'main', signer, data })));
const bySidecar: Submit = async () => {
  const headers = { 'content-type': 'application/x-ndjson', 'idempotency-key': randomUUID() };
  const response = await fetch(`${url}/v1/transactions`, {
    method: 'POST',
    headers,
    body: lines.join('\n'),
  });
  return (await response.json()) as never;
};

async function measureRate(submit: Submit): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  const write = async (): Promise<void> => {
    while (performance.now() < startMs + roundMs) {
      const results = await submit();
      count += results.filter(({ status }) => status === 200).length;
    }
  };
  await Promise.all(Array.from({ length: writerCount }, write));
  return Math.round((1000 * count) / (performance.now() - startMs));
}

const ratios: number[] = [];
for (let round = 0; round < rounds; round++) {
  const [library, sidecar] = [await measureRate(byLibrary), await measureRate(bySidecar)];
  console.log(`library ${library}, sidecar ${sidecar} transactions per second`);
  ratios.push(sidecar / library);
}
console.log(`median ratio: ${ratios.sort((a, b) => a - b)[rounds >> 1]!.toFixed(2)}`);
for (const step of teardowns) await step();
