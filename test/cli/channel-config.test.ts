/** Tests how commands fetch the config that an administrator's change is based on. */
import t from 'tap';
import { fetchConfig } from '../../cli/channel/config-change.ts';
import { startTestApi } from '../support/test-api.ts';

t.test(
  'config of a change: a block with other data than its header names is rejected',
  async (t) => {
    const { url, port } = await startTestApi(t);
    const genuine = await port.main.block(0);
    if (!('bytes' in genuine)) throw new Error('block 0 is missing');
    t.match(await fetchConfig([url]), { channel: 'main' });

    const liar = await startTestApi(t);
    const bytes = Buffer.from(genuine.bytes);
    bytes.write('127.0.0.9', bytes.indexOf('127.0.0.1'));
    liar.port.main.blockOverrides.set(0, { ...genuine, bytes });
    await t.rejects(fetchConfig([liar.url]), { message: /does not match its header/ });
  },
);
