/** Runs the blocks of `docs/consortium.md` on a server for each party. Only public files pass between parties. */
import { copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { advised } from '../networks/advice.ts';
import { untilReady } from '../networks/consortium.ts';
import { type Machine, skipReason } from '../networks/machines.ts';
import { readShellBlocks } from '../networks/manual-pages.ts';
import { checkouts, installVerbatim, Site } from './manual-site.ts';

type Server = Machine & { readonly name: string };

const unused = new Set(readShellBlocks('docs/consortium.md'));
const blocks = [...unused];
/** The server that has written the proposal last. */
let holder: Machine | undefined;

function send(from: Machine, to: Machine, ...names: string[]): void {
  for (const name of names) copyFileSync(join(from.home, name), join(to.home, name));
}

/** Throws if a line fails. The reader answers each question with yes. */
async function run(server: Server, script: string): Promise<string> {
  const { code, failedLines, stdout, stderr } = await server.run(`exec <<< y; ${script}`);
  if (code === 0 && failedLines.length === 0) return stdout + stderr;
  throw new Error(`on the server of ${server.name}:\n${script}\n${stdout}${stderr}`);
}

/** Runs a block on these servers in turn, each with the newest proposal. Returns the last output. */
async function paste(heading: string, position: number, ...servers: Server[]): Promise<string> {
  const block = blocks.find((each) => each.heading === heading && each.position === position)!;
  unused.delete(block);
  let output = '';
  for (const server of servers) {
    const { name, address } = server;
    if (!new RegExp(`^(each|any|${name}'s) `).test(block.place ?? ''))
      throw new Error(`block ${position} of "${heading}" is for ${block.place}, not for ${name}`);
    const host = `${' abcdef'[Number(address.at(-1))]}.example`;
    const script = block.place!.startsWith('each')
      ? block.script.replaceAll(/alpha|beta/g, name).replace(/\w\.example/, host)
      : block.script;
    if (holder) send(holder, server, 'p');
    output = await run(server, script);
    if (existsSync(join(server.home, 'p'))) holder = server;
  }
  return output;
}

const approve = (...servers: Server[]) => paste('Found', 3, ...servers);

async function requireOrdering(t: Test, server: Server, count: number, when: string) {
  await untilReady({ run: (args) => server.run(`verbatim ${args.join(' ')}`) }, count);
  t.match(await run(server, 'echo data | verbatim submit'), /block \d+/, `it orders ${when}`);
}

/** The gateway reads the others by the orderer's key, and the orderer signs for clients with it. */
async function rekeyUnderApplications(t: Test, server: Server): Promise<void> {
  const script = `verbatim coordination start &> gateway.log &
    until (: < /dev/tcp/127.0.0.1/2181) 2> /dev/null; do kill -0 $! || { cat gateway.log; exit 1; }; sleep 0.2; done
    verbatim rekey
    verbatim coordination create /greeting hello || cat gateway.log; kill $!
    curl -sSfk -H "authorization: Bearer $(< /var/lib/verbatim/client/token)" -H 'content-type: text/plain' -d data 'https://localhost:8001/v1/transactions?wait=certified'`;
  t.match(await run(server, script), /^\/greeting$/m, 'applications go on after a rekey');
}

t.test(
  'manual: a consortium is founded, changed and restarted',
  { skip: skipReason() },
  async (t) => {
    const site = await Site.create(t, { pages: [], checkouts });
    const serverOf = async (name: string, machine: Machine): Promise<Server> => {
      await installVerbatim(machine);
      return { ...machine, name };
    };
    /** With the copies that the member has kept offline. */
    const newServerOf = async (old: Server, last: number): Promise<Server> => {
      const server = await serverOf(old.name, await site.boot(last));
      send(old, server, 'member.pem', 'member.pub');
      send(alpha, server, 'main.anchor');
      return server;
    };
    const founders = await Promise.all(
      ['alpha', 'beta', 'gamma', 'delta'].map((name, row) => serverOf(name, site.orderer(row + 1))),
    );
    const [alpha, beta, gamma, delta] = founders as [Server, Server, Server, Server];

    await paste('Found', 1, ...founders);
    for (const each of founders) send(each, alpha, `${each.name}.card`);
    await paste('Found', 2, alpha);
    await approve(...founders);
    await paste('Found', 4, ...founders);
    const [, firstId] = /(\w{64}) +block 1, index 0/.exec(await paste('Use', 1, alpha))!;
    await run(alpha, 'verbatim network clients add shop --role writer > shop.token');
    const outsider =
      'VERBATIM_HOME=/tmp/none VERBATIM_PASS=shop.pass VERBATIM_API=https://b.example:8001';
    t.match(await run(alpha, `${outsider} verbatim get tx ${firstId} --data`), 'hello');
    const curl = 'curl -s -H "authorization: Bearer $(< shop.token)" -o /dev/null -w %{http_code}';
    const own = '--cacert /var/lib/verbatim/ca.pem https://a.example:8001/v1/chain';
    t.equal(await run(alpha, `${curl} ${own}`), '200', 'a token holds at its own orderer');
    t.equal(await run(alpha, `${curl} -k https://b.example:8001/v1/chain`), '401', 'and no other');

    const epsilon = await serverOf('epsilon', await site.boot(5));
    await paste('Add a member', 1, epsilon);
    send(epsilon, alpha, 'epsilon.card');
    await paste('Add a member', 2, alpha);
    await approve(alpha, beta, gamma, epsilon);
    await paste('Add a member', 3, epsilon);
    await requireOrdering(t, epsilon, 5, 'with a fifth member');

    await paste('Remove a member', 1, alpha);
    t.match(await approve(alpha, beta, gamma, epsilon), /Removes .*delta/);
    // The new config that delta causes must not void the approvals.
    await rekeyUnderApplications(t, delta);
    await paste('Remove a member', 2, gamma);
    const stop = await advised(() => delta.run('verbatim status'), 'consortium stop');
    await run(delta, `verbatim ${stop.join(' ')}`);
    await requireOrdering(t, alpha, 4, 'without delta');

    await paste('Move or rekey your orderer', 1, beta);
    t.equal(await run(beta, 'find /var/lib/verbatim/orderer* -user root -o -name "*.next"'), '');
    const moved = await newServerOf(beta, 6);
    await paste('Move or rekey your orderer', 2, moved);
    await beta.lose();
    await requireOrdering(t, moved, 4, 'after a move with an old anchor');

    await Promise.all([moved.lose(), gamma.lose()]);
    const lost = [await newServerOf(beta, 2), await newServerOf(gamma, 3)];
    await paste('Chain restart', 1, ...lost);
    for (const each of lost) send(each, alpha, `${each.name}.card`);
    await paste('Chain restart', 2, alpha);
    await paste('Chain restart', 3, ...lost);
    t.match(await paste('Chain restart', 4, alpha, epsilon, alpha), /ready/);
    await approve(alpha, epsilon);
    await paste('Chain restart', 3, lost[0]!);
    await paste('Chain restart', 5, alpha, epsilon);
    await paste('Chain restart', 6, ...lost);
    await requireOrdering(t, lost[1]!, 4, 'after the restart');
    t.match(await run(lost[1]!, `verbatim get tx ${firstId} --data`), /^hello/, 'with its history');
    t.strictSame([...unused], [], 'each block of the page was run');
  },
);
