/** Tests the dashboard with tokens, rate limits, proxies, and an orderer that fails. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { policyOf, startGuardedApi, testClients } from '../api/guarded-api.ts';
import { Writer } from '../support/fake-port.ts';
import { createTestApi, startTestApi } from '../support/test-api.ts';
import {
  createTabOpener,
  findBarriers,
  insecureHost,
  search,
  see,
  skipReason,
  verify,
} from './browser.ts';

const openTab = createTabOpener(t);
const writer = new Writer();

t.test(
  'dashboard: asks for a token, sends it, and forgets it',
  { skip: skipReason() },
  async (t) => {
    const { url } = await startGuardedApi(t);
    const { page, errors } = await openTab(t);
    const signIn = async (token: string) => {
      await page.getByLabel('Token').fill(token);
      await page.keyboard.press('Enter');
    };
    await page.goto(`${url}/#/blocks/0`);
    await signIn('wrong');
    await see(page, 'The token is unknown');
    t.strictSame(await findBarriers(page), []);
    await signIn('suspended');
    await see(page, 'client "suspended" lacks');
    await signIn(' Bearer reader ');
    await see(page, `curl -H "Authorization: Bearer $VERBATIM_TOKEN" '${url}/v1/blocks/0?`);
    await page.reload();
    await see(page, 'Data hash');
    await page.getByRole('button', { name: 'Sign out' }).click();
    await see(page, 'Sign in', 'h1');
    t.equal(await page.evaluate('sessionStorage.length + localStorage.length'), 0);
    t.strictSame(errors, []);
  },
);

t.test(
  'dashboard: waits at a rate limit, and shows other refusals',
  { skip: skipReason() },
  async (t) => {
    const { url, state } = await startGuardedApi(t);
    const { page } = await openTab(t);
    state.policy = policyOf(testClients, { rule: { kind: 'anyone' } });
    await page.goto(`${url}/#/nothing`);
    await see(page, 'no page at');
    state.policy = { ...state.policy, requestsPerSecond: 1 };
    await search(page, 'f'.repeat(64));
    await see(page, 'Rate limit reached');
    state.policy = { ...state.policy, requestsPerSecond: 0 };
    await see(page, 'Nothing found');
    state.policy = { ...state.policy, rule: { kind: 'owner', isOwner: () => false } };
    await see(page, 'The request comes from another user');
    t.pass();
  },
);

t.test(
  'dashboard: keeps its data while the orderer is down, and continues',
  { skip: skipReason() },
  async (t) => {
    const { url, app, port, tcpPort } = await startTestApi(t);
    const { page, errors } = await openTab(t);
    await page.goto(url);
    await see(page, 'No transactions yet');
    await app.close();
    await see(page, 'does not respond', '.notices');
    await see(page, 'genesis', '#blocks');
    port.main.extend(writer.envelope('hello'));
    await createTestApi(t, port).app.listen({ host: '127.0.0.1', port: tcpPort });
    await see(page, /^1$/, '#blocks a');
    await page.locator('.notices .notice').waitFor({ state: 'detached' });
    t.strictSame(errors, []);
  },
);

t.test(
  'dashboard: announces a view change, and survives nonsense',
  { skip: skipReason() },
  async (t) => {
    const { url, port } = await startTestApi(t);
    const { page, errors } = await openTab(t);
    await page.goto(`${url}/#/blocks/0`);
    await see(page, 'Data hash');
    port.main.clusterOverrides = { role: 'changing', view: '1', primary: 2 };
    await see(page, 'View change under way', '[role=status]');
    port.main.clusterOverrides = { role: 'backup', view: '1', primary: 2 };
    await see(page, 'orderer 2 is the primary, instead of orderer 1', '[role=status]');
    await page.route(/\/v1\/blocks\?/, (route) => route.fulfill({ json: [{ number: {} }] }));
    await page.getByRole('link', { name: 'Overview' }).click();
    await see(page, 'Unexpected response', 'h1');
    t.strictSame(errors, []);
  },
);

t.test(
  'dashboard: sends no request while it is hidden or paused',
  { skip: skipReason() },
  async (t) => {
    const { url } = await startTestApi(t);
    const { page } = await openTab(t);
    await page.clock.install();
    await page.goto(url);
    await page.waitForResponse(/statistics/);
    /** Requests that the page begins within a minute of its own clock, which jumps. */
    const countPolls = async () => {
      await page.evaluate('window.polls = 0');
      await page.clock.runFor(60_000);
      return page.evaluate('window.polls');
    };
    await page.evaluate(
      "{ const send = fetch; fetch = (url, init) => { polls += url.href.endsWith('/chain'); return send(url, init); }; window.polls = 0; }",
    );
    await page.getByRole('button', { name: 'pause the updates' }).click();
    t.equal(await countPolls(), 0);
    await page.evaluate(
      "void Object.defineProperty(document, 'hidden', { value: true, writable: true })",
    );
    await page.getByRole('button', { name: 'resume the updates' }).click();
    t.equal(await countPolls(), 0);
    const continued = page.waitForResponse(/statistics\?seconds=[1-5]\d\d$/);
    await page.evaluate('document.hidden = false');
    await continued;
    t.pass('it continues, and requests the seconds that it missed');
  },
);

t.test(
  'dashboard: works below the path of a proxy, on plain HTTP',
  { skip: skipReason() },
  async (t) => {
    const { tcpPort, port } = await startGuardedApi(
      t,
      {},
      { browsers: { names: [insecureHost] } },
    ).then((api) => {
      api.state.policy = policyOf({}, { rule: { kind: 'anyone' } });
      return api;
    });
    port.main.extend(writer.envelope('hello'));
    const proxy = createServer(({ url = '', headers }, response) => {
      if (!/^\/a\/ledger(\/|$)/.test(url)) return void response.writeHead(404).end();
      const path = url.slice('/a/ledger'.length) || '/';
      request({ host: '127.0.0.1', port: tcpPort, path, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
      )
        .on('error', () => response.destroy())
        .end();
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => proxy.close());
    const base = `http://${insecureHost}:${(proxy.address() as AddressInfo).port}/a/ledger`;
    const { page } = await openTab(t);
    await page.goto(`${base}#/blocks/1`);
    await see(page, `curl '${base}/v1/blocks/1?`);
    t.equal(await page.evaluate('isSecureContext'), false);
    t.match(await verify(page, port.main.chain().genesis), { verdict: /^Signatures verified/ });
    await page.getByRole('button', { name: 'Copy the hash' }).click();
    await page.getByRole('searchbox').press('ControlOrMeta+v');
    t.equal(await page.getByRole('searchbox').inputValue(), port.main.chain().tip);
    await page.getByRole('button', { name: 'light and dark' }).click();
    await page.getByRole('link', { name: 'API', exact: true }).click();
    await page.locator('#get-v1-chain summary').click();
    await see(page, `curl '${base}/v1/chain'`);
    t.equal(await page.evaluate('getComputedStyle(document.body).colorScheme'), 'dark');
  },
);
