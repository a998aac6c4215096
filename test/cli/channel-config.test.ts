/** Tests how commands fetch the config that an administrator's change is based on. */

import { writeFileSync } from 'node:fs';
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { fetchConfig } from '../../cli/channel/administration.ts';
import { channelUrl, genesisFile } from '../../cli/network/home.ts';
import { platform } from '../../client/transport/platform.ts';
import { parseBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { startTestApi } from '../support/test-api.ts';
import { TwinChain, twinCases } from '../support/twin-chain.ts';

t.test(
  'config of a change: a block with other data than its header names is rejected',
  async (t) => {
    const { url, port } = await startTestApi(t);
    const genuine = await port.main.block(0);
    if (!('bytes' in genuine)) throw new Error('block 0 is missing');
    t.match(await fetchConfig([url], { acceptsDoubt: true }), { channel: 'main' });

    const liar = await startTestApi(t);
    const bytes = Buffer.from(genuine.bytes);
    bytes.write('127.0.0.9', bytes.indexOf('127.0.0.1'));
    liar.port.main.blockOverrides.set(0, { ...genuine, bytes });
    await t.rejects(fetchConfig([liar.url]), { message: /invalid block 0/ });
  },
);

/** Orderers of version 0.4 that serve these chains, at the URLs of the channel `name`. */
function mockOrderers(t: Test, chains: readonly TwinChain[], name?: string): string[] {
  t.intercept(platform, 'fetch', {
    value: async (target: URL | string, init?: RequestInit) => {
      const [, index, ...path] = new URL(target).pathname.split('/');
      const { blocks, genesis } = chains[Number(index)]!;
      if (path.at(-1) === 'chain') {
        const hash = toHex(channelConfig(nodeCrypto, genesis).hash);
        return Response.json({ genesis: hash, height: `${blocks.length}` });
      }
      const block = blocks[Number(path[path.indexOf('blocks') + 1])];
      if (block === undefined)
        return Response.json({ status: 404, code: 'not-found' }, { status: 404 });
      const lastConfig = `${parseCertificate(parseBlock(block)!.metadata)?.lastConfig}`;
      if (path.at(-1) === 'header') return Response.json({ certificate: { lastConfig } });
      return new Response(block, {
        headers: { 'content-type': new Headers(init?.headers).get('accept')! },
      });
    },
  });
  return chains.map((_, index) => channelUrl(`http://127.0.0.1:1/${index}`, name));
}

for (const [title, [ownOptions, otherOptions]] of Object.entries(twinCases)) {
  t.test(
    `config of a change: is not that of another chain of the administrator: ${title}`,
    async (t) => {
      process.env['VERBATIM_HOME'] = await makeTempFolder(t);
      const own = new TwinChain(ownOptions).extend().reconfigure();
      const other = new TwinChain(otherOptions).extend().reconfigure().reconfigure();
      t.match(await fetchConfig(mockOrderers(t, [other, own, own, own])), {
        hash: own.config.hash,
      });
    },
  );
}

t.test('config of a change: block 0 on this machine outweighs the orderers', async (t) => {
  const home = await makeTempFolder(t);
  process.env['VERBATIM_HOME'] = home;
  const [own, other] = [new TwinChain(), new TwinChain().reconfigure()];
  await t.test('without it, two that disagree are not believed', async (t) => {
    await t.rejects(fetchConfig(mockOrderers(t, [other, own])), {
      message: /too few orderers confirm which block 0/,
    });
  });
  writeFileSync(genesisFile(home), own.genesis);
  const urls = mockOrderers(t, [other, other, own]);
  t.match(await fetchConfig(urls, { acceptsDoubt: true }), { hash: own.config.hash });
  await t.rejects(fetchConfig(urls), {
    message: /not known: 1 of/,
  });
});

t.test('config of a change: a single orderer cannot answer for another channel', async (t) => {
  const urls = mockOrderers(t, [new TwinChain().reconfigure()], 'trade');
  await t.rejects(fetchConfig(urls), { message: /those of channel main/ });
});
