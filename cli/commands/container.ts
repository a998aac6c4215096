/** `verbatim seed` and `verbatim probe`: prepare and check the orderer of a container. */
import { once } from 'node:events';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { readFolderConfig } from '../machine/orderer-folder.ts';
import { errorCode, Failure } from '../terminal/failure.ts';
import { exampleHelp } from '../terminal/output.ts';
import { type SeedResult, seedOrderer } from '../volume/seed.ts';
import { folderRecords, kubernetesRecords } from '../volume/seed-records.ts';

const probeTimeoutMs = 4_000;

const homeOption = (): Option =>
  new Option('--home <folder>', 'folder of the orderer')
    .env('VERBATIM_ORDERER_HOME')
    .makeOptionMandatory();

const outcomes: Readonly<Record<SeedResult['kind'], string>> = {
  first: 'has its first folder.',
  again:
    'had a folder before, and has an empty one now. It copies the chain, and votes when a new epoch begins.',
  kept: 'keeps its folder.',
};

type SeedFlags = {
  readonly home: string;
  readonly settings: string;
  readonly records: string;
  readonly key?: string;
};

const seed = new Command('seed')
  .description('create the folder of an orderer in an empty volume; an existing one is kept')
  .addOption(homeOption())
  .requiredOption('--settings <file>', 'its orderer.json; the folder gets a link to it')
  .requiredOption(
    '--records <place>',
    'where it is recorded that the orderer has had a folder: a folder on another volume, or "kubernetes"',
  )
  .option('--key <file>', 'its private key; copied, with <file>.next, to the setting `key`')
  .addHelpText(
    'after',
    exampleHelp(
      'VERBATIM_ID=2 verbatim seed --home /data/orderer --settings /etc/verbatim/orderer.json --records /admin/records --key /admin/orderer2/key.pem',
    ),
  )
  .action(async ({ home, settings, records, key }: SeedFlags) => {
    const { id, kind } = await seedOrderer({
      home: resolve(home),
      settings: resolve(settings),
      key,
      records: records === 'kubernetes' ? kubernetesRecords(process.env) : folderRecords(records),
      environment: process.env,
      onWarning: (message) => console.error(message),
    });
    console.log(`Orderer ${id} ${outcomes[kind]}`);
  });

const probe = new Command('probe')
  .description('exit with 0 if the orderer of a folder on this machine is ready')
  .addOption(homeOption())
  .option('--live', 'if it responds, ready or not')
  .addHelpText('after', exampleHelp('verbatim probe --home /var/lib/verbatim/orderer2'))
  .action(async ({ home, live }: { readonly home: string; readonly live?: true }) => {
    const { id, api, tls } = readFolderConfig(resolve(home));
    const { host, port } = api.listen;
    const request = (tls.certificateFile === undefined ? getHttp : getHttps)({
      host: { '0.0.0.0': '127.0.0.1', '::': '::1' }[host] ?? host,
      port,
      path: live ? '/livez' : '/readyz',
      // The certificate is for other names than this address, and the request has no credentials.
      rejectUnauthorized: false,
      signal: AbortSignal.timeout(probeTimeoutMs),
    });
    // Always exit code 1: Docker reserves the others.
    const [{ statusCode }] = (await once(request, 'response').catch((error: Error) => {
      const why = error.name === 'AbortError' ? 'timeout' : (errorCode(error) ?? error.message);
      throw new Failure('failed', `Orderer ${id} does not respond: ${why}.`);
    })) as [IncomingMessage];
    if (statusCode !== 200)
      throw new Failure('failed', `Orderer ${id} is not ready. \`verbatim status\` shows why.`);
    console.log(`Orderer ${id} is ${live ? 'running' : 'ready'}.`);
  });

export const commands = [seed, probe];
