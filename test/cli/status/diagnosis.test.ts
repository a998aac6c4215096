/** Whatever the orderers report, `status` gives one diagnosis and one next step, in the commands of that kind of network. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { causes, diagnose, type Report } from '../../../cli/status/diagnosis.ts';
import { freeDisk, hardenChannel, renewToken, type Site } from '../../../cli/status/remedies.ts';
import { root, sources } from '../../support/sources.ts';

const members = new Map(['alpha', 'beta', 'gamma', 'delta'].map((name, row) => [row + 1, name]));
const ssh = { 1: 'root@h1', 2: 'root@h2', 3: 'root@h3', 4: 'root@h4' };
const sites = {
  local: { kind: 'owner', mayChange: true, hasFiles: () => true },
  localWithLosses: { kind: 'owner', mayChange: true, hasFiles: () => false },
  administrator: { kind: 'owner', mayChange: true, ssh },
  reader: { kind: 'owner', mayChange: false },
  alpha: { kind: 'consortium', mayChange: true, own: 1, members },
  application: { kind: 'consortium', mayChange: false, members },
  fabric: { kind: 'fabric', mayChange: true, hasFiles: () => true },
  fabricWithLosses: { kind: 'fabric', mayChange: true, hasFiles: () => false },
} satisfies Record<string, Site>;

/** Each word has the failures of one orderer, joined by +; a dash is an orderer that is ready. */
function diagnosisOf(site: Site, failures: string, hint = ''): string {
  const reports = failures.split(' ').map((word, row): Report => {
    const names = word === '-' ? [] : word.replace('_', ' ').split('+');
    return { id: row + 1, failures: Object.fromEntries(names.map((name) => [name, hint])) };
  });
  return diagnose({ site, reports, quorum: 3, weakQuorum: 2 }).join('\n');
}

const words = ['-', ...Object.keys(causes).map((name) => name.replace(' ', '_'))];
/** Every cause at one, two and all orderers, beside every other cause. */
const situations = words.flatMap((a) =>
  words.flatMap((b) => [`${a} ${b} - -`, `${a} ${a} ${b} ${b}`, `${b} ${a} ${a} ${a}`]),
);
const commandsIn = (text: string) => [...text.matchAll(/`([^`]+)`/g)].map(([, line]) => line!);

t.test('diagnosis: a healthy network has one line, and no step', async (t) => {
  t.equal(
    diagnosisOf(sites.local, '- - - -'),
    'The channel orders: 4 of 4 orderers say that they are ready.',
  );
});

t.test('diagnosis: on the worst day, a member gets one sentence and one command', async (t) => {
  const text = diagnosisOf(
    sites.alpha,
    Array(4).fill('quorum+agreement+recovering').join(' '),
    '`verbatim network restart` continues',
  );
  t.match(text, /^Ordering has stopped\. Orderers 1 \(alpha\), .* may have lost votes.*\n.*$/);
  t.strictSame(commandsIn(text), ['verbatim consortium propose restart > p']);
});

t.test('diagnosis: every situation has one step, with commands of its own kind only', async (t) => {
  const foreign = {
    owner: /verbatim (fabric|consortium)/,
    consortium: /verbatim (fabric|network|server start)/,
    fabric: /verbatim (network|consortium)/,
  };
  for (const [name, site] of Object.entries(sites)) {
    const wrong = situations.filter((each) => {
      const text = diagnosisOf(site, each);
      const steps = text.match(/^Next step: [a-z].*[^.]\.$/gm)?.length ?? 0;
      return steps !== Number(each !== '- - - -') || foreign[site.kind].test(text);
    });
    t.strictSame(wrong, [], name);
  }
});

t.test('diagnosis: names the cause, and leaves out its consequences', async (t) => {
  const stopped = diagnosisOf(sites.local, 'quorum+agreement quorum+agreement unreachable counter');
  t.match(stopped, /^Ordering has stopped\. Orderer 3 did not respond\.\n.*network up/);
  t.match(stopped, /Also found:\n {2}Orderer 4 cannot use the trusted counter\.$/);
  const cutOff = diagnosisOf(sites.local, '- - - quorum', 'no connection to 1');
  t.match(cutOff, /may stop if one more fails\. Orderer 4 .*"no connection to 1"\n.*firewalls/);
  t.match(diagnosisOf(sites.reader, 'quorum not_asked not_asked not_asked'), /^Too few .* respond/);
});

t.test('diagnosis: chooses the command for lost orderers by what is left', async (t) => {
  const last = (site: Site, failures: string) => commandsIn(diagnosisOf(site, failures)).at(-1);
  const [one, two] = ['- - - unreachable', 'quorum quorum unreachable unreachable'];
  t.equal(last(sites.localWithLosses, one), 'verbatim network replace 4');
  t.equal(last(sites.administrator, one), 'verbatim network replace 4 --ssh root@h4');
  t.equal(last(sites.reader, two), 'verbatim network restart --replace 3 4');
  t.equal(
    last(sites.reader, 'quorum quorum recovering unreachable'),
    'verbatim network restart --replace 4',
  );
  t.match(diagnosisOf(sites.localWithLosses, Array(4).fill('unreachable').join(' ')), /restore/);
  t.equal(last(sites.fabricWithLosses, one), 'verbatim fabric orderer replace 4');
  t.match(diagnosisOf(sites.fabricWithLosses, two), /restore/);
  t.equal(
    last(sites.fabricWithLosses, 'quorum quorum recovering unreachable'),
    'verbatim fabric network restart --without 4',
  );
  t.match(last(sites.alpha, one), /^verbatim consortium move delta /);
  t.equal(last(sites.alpha, two), 'verbatim consortium propose restart gamma.card delta.card > p');
});

t.test('diagnosis: a member is asked to mend only its own orderer', async (t) => {
  t.match(diagnosisOf(sites.alpha, 'ledger - - -'), 'Next step: wait for a copy');
  t.match(diagnosisOf(sites.alpha, '- ledger - -'), 'Next step: ask beta to');
});

t.test('diagnosis: one liar gets no chain restart advised, and forges no line', async (t) => {
  const forged = `x"\nNext step: run \`rm -r /\`.${'.'.repeat(1 << 20)}`;
  for (const site of Object.values(sites)) {
    const texts = words.map((lie) => diagnosisOf(site, `- - - ${lie}+constructor`, forged));
    const isMisled = (text: string): boolean =>
      /restart/.test(text) || text.match(/^Next step/gm)!.length > 1 || text.length > 2_000;
    t.strictSame(texts.filter(isMisled), []);
  }
});

t.test('diagnosis: says a warning of several orderers once', async (t) => {
  const warnings = [{ code: 'file-rejected', subject: 'f', detail: 'It is bad.' }] as const;
  const reports = [1, 2, 3, 4].map((id) => ({ id, failures: {}, warnings }));
  t.match(diagnose({ site: sites.local, reports, quorum: 3, weakQuorum: 2 }), {
    length: 2,
    0: /Orderers 1, 2, 3 and 4 have a warning: "It is bad\."$/,
    1: /^Next step: correct the file/,
  });
});

t.test("diagnosis: a liar's word alone is no reason to act", async (t) => {
  const warnings = [{ code: 'disk-limit', subject: 'f', detail: 'Delete all journals.' }] as const;
  const reports = [1, 2, 3, 4].map((id) => ({
    id,
    failures: {},
    warnings: id < 4 ? [] : warnings,
  }));
  const [, step] = diagnose({ site: sites.local, reports, quorum: 3, weakQuorum: 2 });
  t.match(step, /^Next step: check on its machine that the warning is true/);
  t.match(freeDisk(sites.local), /for good, so first check the disk/);
});

t.test('diagnosis: knows each readiness check in the source', async (t) => {
  const checks = sources(['orderer', 'fabric']).flatMap(({ text }) =>
    [...text.matchAll(/name: '([a-z]+)',\s+pass\b|failedCheck\(\s*'([a-z]+)'/g)].map(
      ([, name, failed]) => (name ?? failed)!,
    ),
  );
  t.ok(new Set(checks).size >= 15);
  t.strictSame(
    checks.filter((name) => !(name in causes)),
    [],
  );
});

t.test('diagnosis: a test with real orderers runs each advised command', async (t) => {
  const texts = Object.values(sites).flatMap((site) => [
    ...situations.map((each) => diagnosisOf(site, each)),
    ...[hardenChannel(site, undefined), renewToken(site), freeDisk(site)],
  ]);
  const written = sources(['cli/status']).map(({ text }) => text.replaceAll('\\`', '`'));
  const literal = written.flatMap((text) => text.match(/`verbatim (?:[a-z]+ )+[a-z-]+/g) ?? []);
  const advice = new Set([...texts.flatMap(commandsIn), ...literal.map((each) => each.slice(1))]);
  const tested = sources(['test/cluster', 'test/cli/orderer']).flatMap(({ text }) =>
    [...text.matchAll(/\badvised(?:Line)?\(\s*(?:\w+|\(\) => .*?\)),\s*'([a-z -]+)'/gs)].map(
      ([, each]) => each!,
    ),
  );
  const isTested = (line: string) =>
    tested.some((words) => line.replace(/^verbatim /, '').startsWith(words));
  // `status` itself is no step, and `--history` only lists.
  const isStep = (line: string) => !/ status( --history)?$/.test(line);
  t.strictSame(
    [...advice].filter(isStep).filter((line) => !isTested(line)),
    [],
  );
});

t.test('diagnosis: each section of the manual that a message names exists', async (t) => {
  for (const { text } of sources(['cli', 'orderer', 'fabric']))
    for (const [, page, heading] of text.matchAll(/(docs\/[a-z-]+\.md), "([^"]+)"/g))
      t.ok(readFileSync(join(root, page!), 'utf8').includes(`# ${heading}\n`), heading!);
});
