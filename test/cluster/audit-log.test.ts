/**
 * Pastes the guide for an audit log into a shell beside real orderers. Then members change, and an old backup is
 * restored. Go's packages verify the same files.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { apiUrl } from '../../cli/network/home.ts';
import { startNetwork } from '../coordination/processes.ts';
import { commandLine } from '../networks/command-line.ts';
import { readShellBlocks } from '../networks/manual-pages.ts';
import { root } from '../support/sources.ts';

const skipReason = (): string | false =>
  !(existsSync('/usr/share/gocode/src/golang.org/x/mod/sumdb') && existsSync('/usr/bin/go')) &&
  'the Debian packages golang-go and golang-golang-x-mod-dev are not installed';

const { network, environment } = await startNetwork(t);
// The folder stands for a checkout.
const folder = dirname(network.home);
mkdirSync(join(folder, 'node_modules/@verbatim-bft'), { recursive: true });
symlinkSync(root, join(folder, 'node_modules/@verbatim-bft/verbatim'));
symlinkSync(join(root, 'node_modules/level'), join(folder, 'node_modules/level'));
symlinkSync(join(root, 'docs'), join(folder, 'docs'));
symlinkSync(network.home, join(folder, '.verbatim'));

function attempt(script: string) {
  const commands = `node() { "${process.execPath}" "$@"; }; verbatim() { node "${commandLine}" "$@"; }`;
  const withPorts = script.replace(
    /\b800([1-5])\b/g,
    (_, id) => `${network.basePort + Number(id) - 1}`,
  );
  const env = { ...process.env, ...environment, GOCACHE: join(folder, 'go-cache') };
  const args = ['-eo', 'pipefail', '-c', `${commands}\n${withPorts}`];
  return spawnSync('bash', args, { cwd: folder, env, encoding: 'utf8' });
}

function shell(script: string): string {
  const { status, stdout, stderr } = attempt(script);
  if (status !== 0) throw new Error(`exit code ${status}:\n${script}\n${stdout}${stderr}`);
  return stdout;
}

const [record, follow, prove, keep] = readShellBlocks('docs/audit-log.md').map(
  ({ script }) => script,
);
const verifyInGo = readShellBlocks('docs/other-languages.md').find(
  ({ heading }) => heading === 'Verifying a proof',
)!;
const submitMany = (name: string) =>
  shell(`seq -f '${name} %g' 700 | verbatim submit --lines --wait certified`);
const waitForOrderers = () =>
  shell(
    'for port in 8001 8002 8003 8004; do until curl -sfo /dev/null localhost:$port/v1/log/checkpoint; do sleep 0.1; done; done',
  );

t.test('audit log: the guide works as pasted', async (t) => {
  shell(record!);
  waitForOrderers();
  t.match(shell(follow!), /^20\S+Z \{"action": "login".*\n20\S+Z \{"action": "export".*\n$/);
  t.equal(shell('node follow.mjs'), '', 'the follower repeats nothing');
  const proven = shell(prove!);
  t.match(proven, /^block 1, index 0: 3 of 4 cosignatures valid\n/);
  t.match(proven, /id: +[0-9a-f]{64}\ncreator: +"ClientMSP".*\ntime: +20.*\ndata: .*\n.*"login"/);
  const [, extra = ''] = /extra (.*)/.exec(readFileSync(join(folder, 'event.tlog-proof'), 'utf8'))!;
  t.notMatch(Buffer.from(extra, 'base64').toString(), /export|alice/);
  t.match(shell(keep!), /had 3 .*has 3.\n.*block 1 .*index 0/);
});

t.test('audit log: files from other systems verify, and bad ones get an error', async (t) => {
  const verify = 'verbatim verify proof --policy policy';
  t.match(
    shell(`sed 's/$/\\r/' event.tlog-proof | iconv -f UTF-8 -t UTF-16 | ${verify} --json`),
    '"creatorProof"',
  );
  t.match(attempt(`head -n -1 event.tlog-proof | ${verify}`), { status: 6, stderr: /no quorum/ });
  t.match(attempt(`${verify} /dev/zero`), { status: 6, stderr: /too large/ });
  t.match(attempt('verbatim verify chain --since policy'), {
    status: 6,
    stderr: /no signatures/,
  });
});

t.test(
  'audit log: Go accepts inclusion, consistency and signatures',
  { skip: skipReason() },
  async (t) => {
    submitMany('first');
    shell('verbatim get checkpoint > tuesday');
    const [id] = submitMany('second').split('\n')[350]!.split(' ');
    t.match(
      shell(verifyInGo.script),
      'block 1, index 0\nthe log has grown from 3 to 1403 entries\n',
    );
    t.match(
      shell('./verify-log policy since tuesday http://localhost:8002/v1/log'),
      'from 703 to 1403',
    );
    t.match(
      shell(
        `curl -sf localhost:8003/v1/transactions/${id}/proof | ./verify-log policy proof /dev/stdin`,
      ),
      /^block/,
    );
    const forged =
      "sed 's/^index 1$/index 2/' event.tlog-proof | ./verify-log policy proof /dev/stdin";
    t.match(attempt(forged), { status: 1, stderr: /invalid transparency proof \(forged\)/ });
    shell("sed 's/$/ \\r/' event.tlog-proof | ./verify-log policy proof /dev/stdin");

    const keys = readFileSync(join(folder, 'policy'), 'utf8').split('\ngroup ')[0];
    const verifyUnder = (rules: string) => {
      writeFileSync(join(folder, 'edited'), `${keys}\n${rules}\n`);
      return attempt('./verify-log edited proof event.tlog-proof');
    };
    const halves = 'group a all orderer-1 orderer-2\ngroup b all orderer-3 orderer-4';
    const unknown = `witness pq pq+01020304+${Buffer.alloc(1313, 6).toString('base64')}`;
    t.match(verifyUnder(`${halves}\ngroup c 2 a b\nquorum c`), { status: 1, stderr: /unproven/ });
    t.match(verifyUnder(`${halves}\n${unknown}\ngroup c any a b pq\nquorum c`), { status: 0 });
    for (const rules of ['', `${halves}\nquorum c`, 'quorum none\nrequire orderer-1'])
      t.match(verifyUnder(rules), { status: 1, stderr: /policy.*\(damaged\)/ });
  },
);

t.test('audit log: a restore is noticed by the follower and by a checkpoint', async (t) => {
  shell('verbatim backup old.backup');
  shell('verbatim network rekey 1');
  waitForOrderers();
  const [id] = submitMany('lost').split(' ');
  shell(`until curl -sf localhost:8001/v1/transactions/${id}/proof > lost.tlog-proof; do sleep 0.1; done
    verbatim get receipt ${id} > lost.json`);
  t.match(attempt('verbatim verify proof lost.tlog-proof --policy policy --json'), {
    status: 6,
    stdout: /^$/,
    stderr: /get policy --for.*\(other-members\)/s,
  });
  shell(`verbatim get policy --for lost.tlog-proof > lost-policy
    verbatim verify proof lost.tlog-proof --policy lost-policy`);
  shell(`node follow.mjs; curl -sf localhost:8001/v1/log/checkpoint > wednesday; verbatim network down
    rm .verbatim/orderer1/key.pem; verbatim restore old.backup --orderer 1 2 3 4; verbatim network restart`);
  for (const why of [/\d+ transactions.*checkpoint had/, /differs .* in block \d+/]) {
    waitForOrderers();
    const result = attempt('verbatim verify chain --since wednesday');
    t.match(result, { status: 6, stderr: why });
    t.match(result.stderr, /replaced.*restarted.*block \d+.*\(abandoned\)/);
    submitMany('other');
  }
  for (const file of ['lost.tlog-proof', 'lost.json'])
    t.match(attempt(`verbatim verify chain --since ${file}`), {
      status: 6,
      stderr: /restart.* block \d+.*\(abandoned\)/,
    });
  const lines = shell('node follow.mjs').trimEnd().split('\n');
  const count = (pattern: RegExp) => lines.filter((line) => pattern.test(line)).length;
  t.strictSame([count(/^lost lost /), count(/Z other /), lines.length], [700, 1400, 2100]);
  shell('verbatim verify chain --since event.tlog-proof');
  t.match(shell('verbatim verify chain --since monday'), 'it had 3 transactions');
});

t.test(
  'audit log: an orderer that joins later proves old events, and a new log can begin',
  async (t) => {
    shell('verbatim network add');
    const id = readFileSync(join(folder, 'ids'), 'utf8').slice(0, 64);
    const fromFifth = `until curl -sf ${apiUrl(network, 5)}/v1/transactions/${id}/proof > new.tlog-proof; do sleep 0.1; done`;
    const verify =
      'verbatim get policy > new-policy; verbatim verify proof new.tlog-proof --policy new-policy';
    t.match(shell(`${fromFifth}; ${verify}`), /^block 1, index 0: 4 of 5/);
    t.equal(shell('verbatim get policy --block 1'), readFileSync(join(folder, 'policy'), 'utf8'));

    shell('verbatim network settings proofs=false');
    t.match(attempt('verbatim get checkpoint'), { status: 1, stderr: /proofs is off/ });
    shell('verbatim network settings proofs=true');
    t.match(attempt(`verbatim get proof ${id}`), {
      status: 1,
      stderr: /log begins with block/,
    });
    shell('echo new | verbatim submit --wait certified > ids');
    t.match(shell(prove!), '| new');
  },
);
