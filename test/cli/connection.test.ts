import t from 'tap';
import { parseUrl } from '../../cli/client/connection.ts';

t.test('VERBATIM_API: addresses as people write them', async (t) => {
  const urls = {
    'localhost:8003': 'http://localhost:8003',
    ' 10.0.0.1:8001 ': 'http://10.0.0.1:8001',
    'http://10.0.0.1:8001/': 'http://10.0.0.1:8001',
    'http://10.0.0.1:8001/v1/': 'http://10.0.0.1:8001',
    'https://example.com/ledger': 'https://example.com/ledger',
    '[::1]:8001': 'http://[::1]:8001',
  };
  for (const [text, url] of Object.entries(urls)) t.equal(parseUrl(text), url, text);
  // A request to `http://8001` would go to the address 0.0.31.65.
  for (const text of [
    '8001',
    ':8001',
    'ftp://localhost',
    'localhost:8001 localhost:8002',
    'a:99999',
  ])
    t.throws(() => parseUrl(text), { exitCode: 2, message: /not the URL/ }, text);
});
