/** Installs a counter by the steps of docs/fault-models.md, and runs the command of its unit as another user. */
import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { outputOf, readProjectFile, skipReason } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { makeVolume, runContainer, startContainer } from './containers.ts';
import { commandOf, valuesOf } from './unit-file.ts';

const [ordererUser, counterUser, stranger] = [10_001, 10_002, 10_003];
const readUnit = (name: string): string =>
  readProjectFile(`deploy/systemd/verbatim-${name}@.service`).replaceAll('%i', '2');
const unit = readUnit('counter');
const socket = commandOf(unit).at(-1)!;

t.test(
  "counter unit: it has a user of its own, and the orderers' units find its socket",
  async (t) => {
    for (const orderer of ['orderer', 'fabric-orderer'].map(readUnit)) {
      t.notSame(valuesOf(unit, 'User'), valuesOf(orderer, 'User'));
      t.strictSame(valuesOf(unit, 'Group'), valuesOf(orderer, 'User'));
      t.match(valuesOf(orderer, 'Environment').join('\n'), `VERBATIM_COUNTER_SOCKET=${socket}`);
    }
  },
);

t.test(
  "counter unit: the orderer's user reaches the socket and no file, and others reach neither",
  { skip: skipReason('containers') },
  async (t) => {
    const folder = await makeTempFolder(t);
    const [install] = readProjectFile('docs/fault-models.md').match(/(?<=```sh\n)[^`]+/g)!;
    mkdirSync(join(folder, 'etc/systemd/system'), { recursive: true });
    const steps = install
      .replace(/\/(etc|var\/lib)\//g, `${folder}$&`)
      .replaceAll('/opt/verbatim', root)
      .replace('verbatim-counter:verbatim', `${counterUser}:${ordererUser}`);
    const stubs = `verbatim() { ${process.execPath} ${root}/deploy/verbatim.mjs "$@"; }; useradd() { :; }; systemctl() { :; }`;
    const entry = await outputOf(['sh', '-ec', `${stubs}\n${steps}`]);
    t.ok(readFileSync(join(folder, 'etc/systemd/system/verbatim-counter@.service')));

    const mounts = [
      ['State', '/var/lib'],
      ['Runtime', '/run'],
    ].map(([kind, parent]) => {
      const target = `${parent}/${valuesOf(unit, `${kind}Directory`)[0]}`;
      const source = makeVolume(folder, target, counterUser, ordererUser);
      chmodSync(source, valuesOf(unit, `${kind}DirectoryMode`)[0]!);
      return { source, target };
    });
    const command = commandOf(unit);
    const counter = startContainer(t, { command, mounts, user: counterUser, group: ordererUser });
    await until(() => counter.log().includes('counter started'));
    const runAs = (user: number, words: string) =>
      runContainer({ command: words.split(' '), mounts, user });
    const show = `verbatim counter show --socket ${socket}`;
    t.match(await runAs(ordererUser, show), { code: 0, stdout: /^\w+:\w+$/m.exec(entry)![0] });
    t.match(await runAs(stranger, show), { code: 4, stderr: 'may not open' });
    for (const words of [`cat ${mounts[0]!.target}/key.pem`, `rm -f ${socket}`])
      t.match(await runAs(ordererUser, words), { code: 1, stderr: 'Permission denied' });
    t.equal(await counter.stop(), 0);
    t.match(await runContainer({ command, mounts, user: 0 }), {
      code: 3,
      stderr: /belongs to user 10002/,
    });
  },
);
