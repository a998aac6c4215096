/** An owner's network with two channels becomes a consortium under load, and its members then change it. */

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import t from 'tap';
import { toHex } from '../../base/text.ts';
import { sleep } from '../../base/waits.ts';
import { orderUpdate } from '../../cli/channel/config-change.ts';
import { useCredentials } from '../../cli/client/credentials.ts';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import { checkProposal } from '../../cli/consortium/apply.ts';
import { readProposal } from '../../cli/consortium/proposal-file.ts';
import { provideKey } from '../../cli/machine/durable-files.ts';
import { listOrdererFolders } from '../../cli/machine/orderer-folder.ts';
import { credentialsOfToken } from '../../cli/network/clients.ts';
import {
  apiUrl,
  caFile,
  clientMsp,
  keyFile,
  openNetwork,
  ordererHome,
  readGenesisFile,
  tokenFile,
} from '../../cli/network/home.ts';
import { Client } from '../../client/client.ts';
import { createFetch } from '../../client/transport/credentials.ts';
import { plainFetch, setDefaultFetch } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { configUpdate } from '../../ledger/updates/update.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { isCertified } from '../networks/client-load.ts';
import { verbatim } from '../networks/command-line.ts';
import { commandsIn, createServers, type Server, untilReady } from '../networks/consortium.ts';
import { kill, reservePlace } from '../networks/network.ts';

const { home, basePort } = await reservePlace(t);
const founder = { ...commandsIn(home), key: keyFile(home, 'admin') };
process.env['VERBATIM_BASE_PORT'] = String(basePort);
await founder.require(['network', 'up']);
await t.test(
  'network publish: names the commands that give the network of `npm start` addresses',
  async (t) => {
    t.match(await founder.run(['network', 'publish']), {
      code: 3,
      stderr: /network down.*network up --provider tcp/,
    });
    await founder.require(['network', 'down']);
    await founder.require(['network', 'up', '--provider', 'tcp']);
  },
);
await founder.require(['network', 'channels', 'add', 'old']);

const { folder, addServer, agree } = await createServers(t);
const servers = await Promise.all(
  ['alpha', 'beta', 'gamma', 'delta'].map((name) => addServer(name)),
);
const [alpha, beta, gamma, delta] = servers as [Server, Server, Server, Server];
const three = [alpha, beta, gamma];

const clientOf = ({ home, url }: Server) =>
  new Client({
    orderers: [url],
    token: readTextFile(tokenFile(home)).trim(),
    fetch: createFetch({ ca: readTextFile(caFile(home)) }),
  });

async function makeKeyFiles(name: string) {
  const [secret, published] = [join(folder, `${name}.pem`), join(folder, `${name}.pub`)];
  writeFileSync(published, (await provideKey(secret)).publicKeyPem);
  return { secret, published };
}

/** The conversion takes effect only in the channel `old`, and two orderers then lose their votes in both channels. */
async function restartHalfConverted(t: Test, file: string): Promise<void> {
  process.env['VERBATIM_HOME'] = gamma.home;
  useCredentials();
  await orderUpdate((await checkProposal(readProposal([file]))).changes[0]!);
  delete process.env['VERBATIM_HOME'];
  setDefaultFetch(plainFetch);
  t.match(await alpha.run(['rekey']), { code: 7, stderr: /consortium propose members/ });
  const anchors = ['main', 'old'].map((name) => join(folder, `${name}.anchor`));
  for (const [index, flags] of [[], ['--channel', 'old']].entries())
    writeFileSync(anchors[index]!, await alpha.require(['get', 'anchor', ...flags]));
  const token = await founder.require([
    'network',
    'clients',
    'add',
    'owner',
    '--role',
    'operator',
    '--key-token',
  ]);
  const { commonName } = credentialsOfToken(token.trim());
  for (const server of servers)
    await server.require([
      'network',
      'clients',
      'add',
      'owner',
      '--role',
      'operator',
      '--common-name',
      commonName!,
    ]);

  for (const server of [gamma, delta]) await server.kill();
  for (const server of [gamma, delta]) {
    for (const journal of ['journal', 'channels/old/journal'])
      rmSync(join(listOrdererFolders(server.home)[0]!, journal), { recursive: true });
    await server.require(['join']);
  }
  const restart = join(folder, 'restart');
  const proposed = await alpha.run(['propose', 'restart']);
  t.match(proposed, { code: 0, stderr: /main is left to the owner.*chain restart of old,/s });
  writeFileSync(restart, proposed.stdout);
  for (let turn = 0, output = ''; !output.includes('members sign it'); turn++) {
    if (turn === 20) throw new Error(output);
    output = await servers[turn % 4]!.require(['restart', restart, '--yes']);
  }
  const anchorFlags = anchors.flatMap((each) => ['--anchor', each]);
  for (const server of three) await server.require(['approve', restart, '--yes', ...anchorFlags]);
  for (const server of servers) await server.require(['apply', restart]);
  const authorities = join(folder, 'authorities.pem');
  writeFileSync(authorities, servers.map(({ home }) => readTextFile(caFile(home))).join(''));
  const owner = {
    VERBATIM_HOME: home,
    VERBATIM_CA: authorities,
    VERBATIM_API: servers.map(({ url }) => url).join(),
    VERBATIM_TOKEN: token.trim(),
  };
  t.match(await verbatim(['network', 'restart'], owner), {
    code: 0,
    stderr: /"old" is a consortium/,
  });
  await untilReady(alpha, 4);
}

t.test(
  'propose members: a network under load becomes a consortium, and loses nothing',
  async (t) => {
    const sign = createEnvelopeSigner({
      key: keyFile(home, 'client'),
      msp: clientMsp,
      channel: 'main',
    });
    let client = new Client({ orderers: [apiUrl(openNetwork(home), 1)] });
    const sent: string[] = [];
    let [isLoaded, hasEnded] = [true, false];
    t.teardown(() => {
      hasEnded = true;
    });
    const load = async () => {
      for (; isLoaded; await sleep(500)) {
        const envelope = sign(toUtf8('load'));
        while (!hasEnded && !(await isCertified(client, [envelope]))) await sleep(200);
        sent.push(toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)));
      }
    };
    const convert = async () => {
      await t.rejects(founder.require(['propose', 'replace', '2', beta.card]), /network publish/);
      await founder.require(['network', 'publish']);
      for (const server of [beta, gamma, delta, alpha]) {
        const id = String(servers.indexOf(server) + 1);
        const handOver = await agree(['replace', id, server.card], [founder]);
        await server.require(['join', handOver], 'y\n');
        client = clientOf(beta);
        if (server !== alpha) await kill(ordererHome(home, Number(id)));
      }
      await founder.kill();
      const file = await agree(['members', ...servers.map(({ card }) => card)], servers);
      t.match(await gamma.run(['apply', file]), { code: 7, stderr: /administrator must still/ });
      await founder.require(['approve', file, '--yes']);
      await restartHalfConverted(t, file);
      // The chain restart has outdated the rest of that proposal.
      const rest = await agree(
        ['members', ...servers.map(({ card }) => card)],
        [...servers, founder],
      );
      t.match(await gamma.require(['apply', rest]), /ClientMSP.*3 of 4 members decide.*in force/s);
    };
    await Promise.all([
      load(),
      convert().finally(() => {
        isLoaded = false;
      }),
    ]);
    const ordered: string[] = [];
    for await (const { id } of client.transactions()) if (sent.includes(id)) ordered.push(id);
    t.strictSame(ordered, sent);
    await delta.require(['verify', 'chain']);
    t.match(await delta.require(['submit', '--channel', 'old'], 'data'), /block/);
  },
);

t.test("propose members: the founder's key changes nothing afterwards", async (t) => {
  const { config } = readAnchor(nodeCrypto, toUtf8(await beta.require(['get', 'anchor'])));
  const [identity] = readAnchor(nodeCrypto, readGenesisFile(home)).config.administrators;
  const owner = { identity: identity!, signer: loadIdentity(founder.key) };
  const options = { timestampMs: Date.now(), nonce: new Uint8Array(24) };
  const update = configUpdate(
    nodeCrypto,
    config.bytes,
    { settings: { depth: 4 } },
    [owner],
    options,
  );
  await t.rejects(clientOf(beta).submit(update), { code: 'config-unauthorised' });
  t.match(await alpha.run(['network', 'settings', 'depth=4', '--key', founder.key]), {
    code: 7,
    stderr: /verbatim consortium propose settings/,
  });
  t.match(await alpha.run(['network', 'channels', 'remove', 'old', '--yes']), {
    code: 7,
    stderr: /propose channel <name> --remove/,
  });
});

t.test(
  'propose: members change channels, writers, keys and settings, while one is down',
  async (t) => {
    await delta.kill();
    const [shop, next] = [await makeKeyFiles('shop'), await makeKeyFiles('next')];
    const change = async (args: string, approvers = three) =>
      alpha.require(['apply', await agree(args.split(' '), approvers)]);
    const submit = () =>
      alpha.run(['submit', '--channel', 'trade', '--key', shop.secret, '--msp', 'shop'], 'data');
    await change('channel trade');
    await change(`writers add ${shop.published} --msp shop --channel trade`);
    t.match(await submit(), { code: 0 });
    await change(`writers remove ${shop.published} --channel trade`);
    t.match(await submit(), { code: 7 });
    await change('channel old --remove');
    const renewed = { ...beta, key: next.secret };
    const changeKey = (flags = '') =>
      change(`key beta ${next.published}${flags}`, [...three, renewed]);
    t.match(await changeKey(' --only main'), /channel main,.*channel trade/s);
    t.match(await changeKey(), /for the channel trade,/);
    await t.rejects(agree(['settings', 'depth=8'], [beta]), /has no say/);
    await change('settings depth=8', [alpha, renewed, gamma]);
    t.match(await gamma.require(['network', 'settings']), /depth +8/);
  },
);
