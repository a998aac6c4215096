import t from 'tap';
import { verbatim } from '../networks/command-line.ts';
import { reservePlace } from '../networks/network.ts';
import { readBlock } from '../support/block-reader.ts';
import { fabricChain } from '../support/vectors.ts';

t.test('fabric: endorsed envelopes are ordered unchanged', async (t) => {
  const { basePort, environment } = await reservePlace(t);
  const run = async (args: string): Promise<void> => {
    const { code, stderr } = await verbatim(args.split(' '), environment);
    t.equal(code, 0, `${args}: ${stderr}`);
  };
  await run('network init --channel mychannel --writers anyone');
  await run('network up');

  const endorsed = fabricChain(1).flatMap((block) => readBlock(Buffer.from(block)).envelopes);
  t.ok(endorsed.length > 0);
  for (const [index, envelope] of endorsed.entries()) {
    const url = (id: number) => `http://127.0.0.1:${basePort + (id % 4)}/v1`;
    const submitted = await fetch(`${url(index)}/transactions?wait=certified`, {
      method: 'POST',
      headers: { 'content-type': 'application/octet-stream' },
      body: new Uint8Array(envelope),
    });
    const { block } = (await submitted.json()) as { block: { number: string; index: number } };
    const minHeight = Number(block.number) + 1;
    const response = await fetch(
      `${url(index + 1)}/blocks/${block.number}?minHeight=${minHeight}`,
      {
        headers: { accept: 'application/octet-stream' },
      },
    );
    const { envelopes } = readBlock(Buffer.from(await response.arrayBuffer()));
    t.ok(envelopes[block.index]?.equals(envelope), `envelope ${index}`);
  }
  await run('verify chain');
});
