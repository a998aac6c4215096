/** Fabric's orderers whose keys are in slow tokens of SoftHSM, and in no file. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import * as homes from '../../cli/fabric/home.ts';
import { fetchFabricState, participationClient } from '../../cli/fabric/orderers.ts';
import { createIdentity, identityFolder } from '../../cli/fabric/organisation.ts';
import { logFileIn } from '../../cli/machine/launch.ts';
import { compileLibrary, SoftToken, skipReason } from '../fabric/hsm/soft-token.ts';
import { startNetwork } from '../fabric/support/cli-network.ts';
import {
  bootMachine,
  skipReason as machinesSkipReason,
  outputOn,
  untilLogged,
} from '../networks/machines.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

t.setTimeout(300_000);

function moveKey(mspFolder: string, token: SoftToken): void {
  token.importKey(readFileSync(join(mspFolder, 'keystore/priv_sk'), 'utf8'));
  rmSync(join(mspFolder, 'keystore'), { recursive: true });
}

/** A network that has run with keys in files. */
async function startWithTokens(t: Test) {
  const started = await startNetwork(t);
  const { folder, home, network, fabric } = started;
  await fabric('down');
  const library = compileLibrary(folder);
  const tokens = network.orderers.map((id) => {
    const token = new SoftToken(join(folder, `hsm${id}`), library);
    token.inject('slow', 'serial');
    moveKey(join(homes.ordererFolder(home, id), 'msp'), token);
    const file = homes.settingsFile(home, id);
    writeFileSync(file, readFileSync(file, 'utf8').replace('General:\n', `$&${token.yaml}`));
    return token;
  });
  t.match(await fabric(), { code: 0 });
  const readLog = (id: number) => readFileSync(logFileIn(homes.ordererFolder(home, id)), 'utf8');
  const waitFor = (id: number, expected: RegExp) =>
    until(async () => {
      const { state, why } = await fetchFabricState(network, id);
      return expected.test(`${state}: ${why}`);
    });
  return { ...started, tokens, readLog, waitFor };
}

t.test(
  'HSM: a BFT channel orders, loses a token, and takes a new key',
  { skip: skipReason() },
  async (t) => {
    const { home, network, run, tokens, submit, fetchChain, findRejections, readLog, waitFor } =
      await startWithTokens(t);
    t.match(await submit(1), /^block \d+/);
    const [, second] = tokens as [SoftToken, SoftToken];

    second.inject('removed');
    await waitFor(2, /^not ready: key: .*CKR_DEVICE_REMOVED/);
    await until(
      async () =>
        (await participationClient(network, 1).state('mychannel'))?.providers?.['2'] === undefined,
    );
    t.match(await submit(1), /^block \d+/, 'the others go on');
    second.end('removed');
    await waitFor(2, /^ready/);
    t.match(await submit(2), /^block \d+/);

    const [certificates, folder] = [homes.certificatesFolder(home), homes.ordererFolder(home, 2)];
    await createIdentity(certificates, homes.ordererOrganisation, 'orderer', 'renewed');
    const renewed = join(
      identityFolder(certificates, homes.ordererOrganisation, 'orderer', 'renewed'),
      'msp',
    );
    moveKey(renewed, second);
    const [name] = readdirSync(join(folder, 'msp/signcerts'));
    const [renewedName] = readdirSync(join(renewed, 'signcerts'));
    cpSync(join(renewed, 'signcerts', renewedName!), join(folder, 'msp/signcerts', name!));
    await until(() => readLog(2).includes('the channel config lists an earlier key'));
    t.match(await submit(2), /^block \d+/, 'it votes with the listed key');

    t.match(await run('fabric', 'orderer', 'fast-path', 'false'), { code: 0 });
    t.match(await submit(3), /^block \d+/, 'a config has begun another epoch');
    t.strictSame(findRejections(await fetchChain(3), 'v3'), []);
    t.match(readLog(2), /HSM is lost/);
    for (const id of network.orderers) t.notMatch(readLog(id), second.settings.pin);
  },
);

t.test(
  'HSM: a refused PIN is tried once, however often the unit starts the orderer',
  { skip: skipReason() || machinesSkipReason() },
  async (t) => {
    const [[host], folder] = [await makeHosts(t, 1), await makeTempFolder(t)];
    const machine = await bootMachine(t, host!, folder, { verbatim: root });
    const [unit, home] = ['verbatim-fabric-orderer@o1', '/var/lib/verbatim-fabric/o1'];
    await outputOn(
      machine,
      `VERBATIM_HOME=network node /opt/verbatim/deploy/verbatim.mjs fabric network init --orderers 1 --hosts 10.0.0.1
      install -d /var/lib/verbatim-fabric
      mv ${homes.ordererFolder('network', 1)} ${home}`,
    );
    const token = new SoftToken(join(machine.disk, home, 'hsm'), compileLibrary(folder));
    moveKey(join(machine.disk, home, 'msp'), token);
    const file = join(machine.disk, home, 'orderer.yaml');
    const section = token.yaml.replace(machine.disk, '');
    const right = readFileSync(file, 'utf8').replace('General:\n', `$&${section}`);
    writeFileSync(file, right.replace(token.settings.pin, '98765431'));
    await outputOn(
      machine,
      `sed -i 's|${machine.disk}||' ${home}/hsm/softhsm2.conf
      useradd --system verbatim
      chown -R verbatim: ${home}
      cp /opt/verbatim/deploy/systemd/verbatim-fabric-orderer@.service /etc/systemd/system/
      systemctl enable --now ${unit}`,
    );
    const refusal = 'which is not tried again';
    await untilLogged(machine, unit, refusal);
    t.equal(token.count('logins'), 1, 'systemd has started the orderer a second time');

    writeFileSync(file, right);
    await machine.reboot();
    await untilLogged(machine, unit, refusal);
    t.match(await outputOn(machine, `journalctl --unit ${unit}`), /PinAttempt to 2/);
    t.equal(token.count('logins'), 1, 'the refusal outlasts a reboot and a new PIN');

    writeFileSync(file, right.replace('Pin:', 'PinAttempt: 2, Pin:'));
    await outputOn(machine, `systemctl restart ${unit}`);
    await untilLogged(machine, unit, 'Beginning to serve requests');
    t.equal(token.count('logins'), 2);
  },
);
