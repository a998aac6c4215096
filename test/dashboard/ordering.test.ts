/** Tests that no page is green while nothing can be ordered, and the warnings about the machine. */
import t from 'tap';
import type { MemberJson } from '../../api/formats/json-types.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { startTestApi } from '../support/test-api.ts';
import { createTabOpener, findBarriers, see, skipReason } from './browser.ts';

const openTab = createTabOpener(t);
const { url, port } = await startTestApi(t);
/** Only a REST orderer has `participation`. */
const setKind = (kind: 'rest' | 'fabric') =>
  Object.assign(port, { participation: kind === 'rest' ? {} : undefined });
setKind('rest');
const { members } = await port.main.cluster();
const working: readonly MemberJson['role'][] = ['primary', 'backup', 'backup', 'backup'];

/** The orderer that serves the page is the first one. */
function setState(roles: readonly MemberJson['role'][], failingCheck?: string): void {
  const check = { name: failingCheck ?? '', pass: false, observed: '1', hint: '4 is silent' };
  port.failingChecks = failingCheck === undefined ? [] : [check];
  port.main.clusterOverrides = {
    role: roles[0] as 'primary',
    members: members.map((member, index) => ({
      ...member,
      role: roles[index]!,
      notReady: index === 0 && failingCheck !== undefined ? ['A check fails.'] : [],
    })),
  };
}

/** What shows the state of the ordering, and is green. */
const green = 'header .good, .page-head .good, .card-head .good';

t.test(
  'dashboard: names cause and remedy when ordering has stopped',
  { skip: skipReason() },
  async (t) => {
    const { page, errors } = await openTab(t, { viewport: { width: 360, height: 740 } });
    await page.goto(url);
    await page.getByRole('button', { name: 'Live' }).waitFor();
    const cases: readonly (readonly [
      string,
      readonly MemberJson['role'][],
      string | undefined,
      RegExp,
    ])[] = [
      [
        '',
        ['changing', 'backup', 'unreachable', 'unreachable'],
        'quorum',
        /cannot reach orderers 3 and 4.*Start the unreachable/,
      ],
      [
        'orderers',
        ['primary', 'backup', 'recovering', 'recovering'],
        'quorum',
        /after a restore.*verbatim network restart/,
      ],
      ['blocks/0', working, 'history', /another chain.*Two chains/],
      ['nothing', working, 'disk', /at this orderer.*The disk of orderer 1/],
      ['orderers', working, 'quorum', /no quorum: 4 is silent/],
      ['', working, 'progress', /Transactions are waiting/],
      ['orderers', ['primary', 'changing', 'changing', 'changing'], undefined, /does not end/],
    ];
    for (const [path, roles, check, text] of cases) {
      setState(roles, check);
      await page.goto(`${url}/#/${path}`);
      await page.locator('.stopped', { hasText: text }).waitFor();
      t.match(await page.locator('.stopped').textContent(), /^Ordering has stopped/);
      t.equal(await page.locator(green).count(), 0, text.source);
    }
    t.strictSame(await findBarriers(page), []);

    setState(working, 'lag');
    await see(page, 'This orderer is not ready', '.notices');
    t.equal(await page.locator(green).count(), 0);
    setState(working);
    await page.getByRole('button', { name: 'Live' }).click();
    t.equal(await page.locator(green).count(), 0, 'a paused page does not know the state');
    t.strictSame(errors, []);
  },
);

t.test(
  'dashboard: shows disk space, certificate expiry and rejected files',
  { skip: skipReason() },
  async (t) => {
    const { page, errors } = await openTab(t);
    const cluster = (await (await fetch(`${url}/v1/cluster`)).json()) as object;
    const json = {
      ...cluster,
      disk: { freeBytes: '500000000', totalBytes: '2000000000000' },
      certificateExpires: new Date(Date.now() + 5.5 * 86_400_000).toISOString(),
      warnings: [{ code: 'file-rejected', subject: 'clients.json', detail: 'Line 3 has a comma.' }],
    };
    await page.route('**/v1/cluster', (route) => route.fulfill({ json }));
    await page.goto(url);
    await see(page, '500 MB free of 2 TB');
    t.match(await page.locator('.notices .notice').allTextContents(), [
      /rejected: clients\.json\. Line 3 has a comma\./,
      'less than 1 GB free',
      'in 5 days',
    ]);
    t.strictSame(errors, []);
  },
);

t.test(
  'dashboard: shows the fault model, what it tolerates, and the counters',
  { skip: skipReason() },
  async (t) => {
    const { page, errors } = await openTab(t, { viewport: { width: 360, height: 740 } });
    setState(working);
    await page.goto(url);
    await see(page, 'It tolerates 1 of 4 orderers that crashes or is Byzantine.');
    for (const [name, text] of [
      ['crash', 'no Byzantine one: every orderer is trusted'],
      ['hybrid', 'not against root or the operator of its machine'],
    ] as const) {
      const faultModel = { ...faultModelOf(name, 4), tolerance: '' };
      port.main.clusterOverrides = { faultModel, fastPath: true };
      await page.goto(`${url}/#/orderers`);
      await see(page, text);
      t.match(
        await page.locator('.summary').textContent(),
        new RegExp(`Fault model${name}.*Fast pathoff`),
      );
    }
    const hybrid = port.main.clusterOverrides;
    const withoutCounters = (count: number) =>
      members.map((member, index) => (index < count ? { ...member, lacksCounter: true } : member));
    port.main.clusterOverrides = { ...hybrid, counter: { isReachable: true, isSameUser: true } };
    await see(page, 'runs as the same user as the orderer');
    const counter = { isReachable: false, problem: 'its socket does not exist' };
    port.main.clusterOverrides = { ...hybrid, counter, members: withoutCounters(1) };
    await see(page, 'Cause: its socket does not exist.');
    await see(page, 'One more failure stops the ordering.');
    port.main.clusterOverrides = { ...hybrid, counter, members: withoutCounters(2) };
    await see(page, 'orderers 1 and 2 cannot use a trusted counter');
    t.equal(await page.locator(green).count(), 0);
    t.strictSame(await findBarriers(page), []);
    t.strictSame(errors, []);
  },
);

t.test(
  'dashboard: advises the command for its kind of orderer',
  { skip: skipReason() },
  async (t) => {
    const { page } = await openTab(t);
    setState(['primary', 'backup', 'recovering', 'recovering'], 'quorum');
    for (const [kind, path, command] of [
      ['fabric', '', 'verbatim fabric network restart'],
      ['rest', `channels/${port.defaultChannel}/`, 'verbatim network restart'],
    ] as const) {
      setKind(kind);
      await page.goto(`${url}/${path}`);
      t.match(await page.locator('.stopped').textContent(), command);
    }
  },
);
