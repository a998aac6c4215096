/** What an operator reads when a channel stops on a full disk. */
import { MessageChannel } from 'node:worker_threads';
import t from 'tap';
import { FileError } from '../../orderer/files/stored-file.ts';
import { runChannel } from '../../orderer/host/channels/channel-run.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('full disk: the error of a channel names the disk and the remedy', async (t) => {
  const folder = await makeTempFolder(t);
  const failWith = (error: Error) =>
    new Promise<Error>((resolve) => {
      const sharedPorts = new MessageChannel().port1;
      const start = { name: 'main', folder, setup() {}, sharedPorts, log() {} };
      runChannel(
        () => Promise.reject(error),
        start,
        (event) => event.kind === 'failed' && resolve(event.error),
      );
    });
  const writeError = (code: string) =>
    new Error('ledger write failed', { cause: Object.assign(new Error(code), { code }) });

  for (const code of ['ENOSPC', 'EDQUOT']) {
    const error = await failWith(writeError(code));
    t.match(error.message, new RegExp(`failed: ${code}\\..* ${folder} is full: enlarge`));
    t.notOk(error instanceof FileError, 'systemd starts the orderer again');
  }
  const other = writeError('EIO');
  t.equal(await failWith(other), other);
});
