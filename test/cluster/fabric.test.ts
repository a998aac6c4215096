import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ChannelCredentials } from '@grpc/grpc-js';
import { signers } from '@hyperledger/fabric-gateway';
import { common, orderer } from '@hyperledger/fabric-protos';
import t, { type Test } from 'tap';
import { loadAdministrator } from '../../cli/fabric/change-consenters.ts';
import {
  administratorMspFolder,
  openFabricNetwork,
  operationsPort,
  ordererAddress,
  ordererTlsRoot,
} from '../../cli/fabric/home.ts';
import { fetchConfig } from '../../cli/fabric/orderer-client.ts';
import { restUrl } from '../../cli/network/fabric-files.ts';
import { headerTypes, serializedIdentity } from '../../ledger/envelope.ts';
import { hasFastPath } from '../../ledger/fabric/fast-path-field.ts';
import { joinSecondChannel } from '../fabric/support/cli-network.ts';
import { connect, Responses, signedEnvelope } from '../fabric/support/grpc-fixture.ts';
import { verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/** Orders a transaction of Org1 at one orderer and reads it from another, with Hyperledger's packages. */
async function orderTransaction(t: Test, home: string, from: number, to: number): Promise<void> {
  const network = openFabricNetwork(home);
  const user = 'organizations/peerOrganizations/org1.example.com/users/User1@org1.example.com/msp';
  const { mspId, certificate, signer, privateKey } = loadAdministrator('Org1MSP', join(home, user));
  const client = { serialized: serializedIdentity(mspId, certificate), signer };
  const [broadcast, deliver] = [from, to].map((id) =>
    connect(
      t,
      ordererAddress(network, id),
      ChannelCredentials.createSsl(readFileSync(ordererTlsRoot(home))),
    ),
  );
  const envelope = signedEnvelope({}, client);
  const sign = signers.newPrivateKeySigner(privateKey);
  envelope.setSignature(
    await sign(createHash('sha256').update(envelope.getPayload_asU8()).digest()),
  );
  const submission = broadcast!.broadcast();
  const responses = new Responses(submission);
  submission.write(envelope);
  const [response] = await responses.atLeast(1);
  t.same([response?.getStatus(), response?.getInfo()], [common.Status.SUCCESS, '']);
  submission.end();

  const position = (number: number): orderer.SeekPosition => {
    const specified = new orderer.SeekSpecified();
    specified.setNumber(number);
    const seek = new orderer.SeekPosition();
    seek.setSpecified(specified);
    return seek;
  };
  const info = new orderer.SeekInfo();
  info.setStart(position(1));
  info.setStop(position(Number.MAX_SAFE_INTEGER));
  const request = { type: headerTypes.deliverSeekInfo, data: info.serializeBinary() };
  const blocks = deliver!.deliver();
  blocks.on('error', () => {}); // cancelled below
  blocks.write(signedEnvelope(request, client));
  let isDelivered = false;
  for await (const block of blocks) {
    const envelopes: Uint8Array[] = block.getBlock()?.getData()?.getDataList_asU8() ?? [];
    isDelivered = envelopes.some((each) => Buffer.from(each).equals(envelope.serializeBinary()));
    if (isDelivered) break;
  }
  t.ok(isDelivered, 'the block arrived');
}

t.test('fabric network: starts, continues after a crash, and changes its orderers', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const basePort = await reserveBasePort(t);
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  /** Runs a command, expects that it succeeds, and returns its output. */
  const run = async (args: string): Promise<string> => {
    const { code, stdout, stderr } = await verbatim(['fabric', ...args.split(' ')], environment);
    t.equal(code, 0, `${args}: ${stderr}`);
    return stdout;
  };
  /** Asks again while a running orderer is not ready, as for a moment after a change of the view. */
  const readyOrderers = async (attempts = 20): Promise<number[]> => {
    const { stdout } = await verbatim(['fabric', 'network', 'status', '--json'], environment);
    const states: { id: number; state: string }[] = JSON.parse(stdout);
    if (attempts > 1 && states.some(({ state }) => state === 'not ready'))
      return readyOrderers(attempts - 1);
    return states.filter(({ state }) => state === 'ready').map(({ id }) => id);
  };
  /** The channel config, as orderer `id` delivers it. */
  const configAt = (id: number, channel = 'mychannel') => {
    const network = openFabricNetwork(home);
    return fetchConfig({
      address: ordererAddress(network, id),
      tlsRoot: readFileSync(ordererTlsRoot(home)),
      channel,
      administrators: [loadAdministrator('OrdererMSP', administratorMspFolder(home))],
    });
  };
  t.teardown(() => verbatim(['fabric', 'network', 'down'], environment));

  t.match(await run('network --provider shm'), /4 orderers are running/);
  t.strictSame(await readyOrderers(), [1, 2, 3, 4]);
  await orderTransaction(t, home, 1, 2);
  const [first] = JSON.parse(await run('network status --json'));
  t.match(Object.values(first.providers), ['shm', 'shm']);
  t.match(await verbatim(['fabric', 'network', '--provider', 'tcp'], environment), {
    code: 1,
    stderr: /running .*provider shm/,
  });
  const metricsStatus = async (token = ''): Promise<number> => {
    const url = `http://127.0.0.1:${operationsPort({ basePort }, 1)}/metrics`;
    return (await fetch(url, token ? { headers: { authorization: `Bearer ${token}` } } : {}))
      .status;
  };
  t.match(await run('network access clients'), /^4 +clients/m);
  const token = (await run('network clients add monitor --role operator')).trim();
  while ((await metricsStatus()) !== 401) await sleep(50);
  while ((await metricsStatus(token)) !== 200) await sleep(50);
  t.match(readFileSync(join(home, 'client/token'), 'utf8'), /^vbk_/, 'no orderer gets the token');
  await run('network clients renew');
  const VERBATIM_API = restUrl(openFabricNetwork(home), 2);
  const getHeader = (more = {}) =>
    verbatim(['get', 'header', '0'], { ...environment, VERBATIM_API, ...more });
  t.match(await getHeader(), { code: 0 });
  t.match(await getHeader({ VERBATIM_TOKEN: 'vbk_unknown' }), { stderr: /token is unknown/ });
  await run('network kill 1');
  t.strictSame(await readyOrderers(), [2, 3, 4]);
  t.match(await run('network up'), /4 orderers are running/);

  await joinSecondChannel(home);
  await run('orderer fast-path false');
  t.notOk(hasFastPath((await configAt(1)).consensus.metadata));
  const [one, two] = [1, 2].map((id) => ordererAddress({ basePort }, id));
  const asAdministrator = (args: string) =>
    verbatim(
      [
        ...`fabric orderer fast-path --channel mychannel --orderer ${one} ${args}`.split(' '),
        ...[
          '--admin',
          `OrdererMSP=${administratorMspFolder(home)}`,
          '--tls-root',
          ordererTlsRoot(home),
        ],
      ],
      environment,
    );
  t.match(await asAdministrator('false'), { code: 2, stderr: /^Nothing was signed.*--witness/ });
  t.match(await asAdministrator(`false --witness ${two}`), { code: 0, stderr: /^$/ });
  t.match(await asAdministrator(`false --witness ${one}`), { code: 2, stderr: /twice/ });
  await run('orderer fast-path true');
  t.ok(hasFastPath((await configAt(1, 'second')).consensus.metadata));
  t.match(await run('orderer add'), /Orderer 5 was added/);
  t.strictSame(await readyOrderers(), [1, 2, 3, 4, 5]);
  const [before] = (await configAt(5)).consenters;
  await run('orderer replace 1');
  const config = await configAt(1);
  t.not(config.consenters[0]?.identity, before?.identity);
  await run('orderer remove 2');
  // The next change may follow at once, while the orderers begin the new epoch.
  await run('orderer replace 3');
  t.strictSame(
    (await configAt(1)).consenters.map(({ id }) => id),
    [1, 3, 4, 5],
  );
  t.strictSame(await readyOrderers(), [1, 3, 4, 5]);
  const identities = async (channel: string) =>
    (await configAt(1, channel)).consenters.map(({ identity }) => identity);
  t.strictSame(await identities('second'), await identities('mychannel'), 'in both channels');
  t.match(await run('network access'), /^5 +clients/m, 'new orderers get the settings');
});
