/** Drives the sidecar with programs that know only its OpenAPI document, or only the status of an answer. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { OpenAPIClientAxios } from 'openapi-client-axios';
import t from 'tap';
import type { OpenApiDocument } from '../../api/pages/reference/document.ts';
import { ordererHome } from '../../cli/network/home.ts';
import { kill, startNetwork, startOrderers } from '../networks/network.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { runUntil, startSidecar } from '../networks/sidecar.ts';
import { isValid } from '../support/json-schema.ts';
import { skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

const network = await startNetwork(t);
const sidecar = await startSidecar(t, { VERBATIM_HOME: network.home }, await reserveBasePort(t));
const document = (await (await fetch(`${sidecar}/openapi.json`)).json()) as OpenApiDocument;
const operations = new Map(
  Object.values(document.paths)
    .flatMap((path) => Object.values(path))
    .map((operation) => [operation.operationId!, operation]),
);
const generated = await new OpenAPIClientAxios({
  definition: structuredClone(document) as never,
  axiosConfigDefaults: { baseURL: sidecar, proxy: false, validateStatus: () => true },
}).init();

/** Sends each default of the document, as the clients of many generators do. The answer must be one that it describes. */
async function call(name: string, parameters: object = {}, body?: unknown) {
  const operation = operations.get(name)!;
  const defaults = (operation.parameters ?? []).flatMap(({ name, schema }) =>
    'default' in schema ? [[name, schema['default']]] : [],
  );
  const response = await generated[name]!({ ...Object.fromEntries(defaults), ...parameters }, body);
  const { content = {} } = operation.responses[response.status] ?? operation.responses['default']!;
  const [type = ''] = String(response.headers['content-type']).split(';');
  const schema = content[type]?.schema;
  if (schema === undefined || !isValid(document.components.schemas, { ...schema }, response.data))
    throw new Error(`${name}: the document lacks this answer: ${JSON.stringify(response.data)}`);
  return response;
}

const listData = async (): Promise<string[]> =>
  (await call('listTransactions', { type: 'MESSAGE', decode: 'text', limit: 1000 })).data.map(
    ({ data }: { data: string }) => data,
  );

t.test('generated client: writes, looks up and follows with the defaults', async (t) => {
  const write = () => call('submitTransactions', { 'Idempotency-Key': 'order-1' }, { paid: true });
  const [first, again] = [await write(), await write()];
  t.strictSame([first.status, first.data.status, first.data.duplicate], [200, 'certified', false]);
  t.strictSame(again.data, { ...first.data, duplicate: true });
  const list = await call('submitTransactions', {}, [{ data: 'MQ==', idempotencyKey: 2 }]);
  const { id, block } = first.data;
  for (const [key, expected] of Object.entries({ 'order-1': id, 2: list.data[0].id }))
    t.equal((await call('findTransactionByKey', { key })).data.id, expected);
  t.equal((await call('findTransactionByKey', { key: 'other' })).status, 404);
  t.strictSame(await listData(), ['{"paid":true}', '1']);

  const values = { id, block: block.number, channel: 'main', key: 'order-1', code: 'schema' };
  for (const [name, { parameters = [] }] of operations) {
    if (name.startsWith('submit') || name === 'getAsset') continue;
    const isNeeded = (each: string) =>
      parameters.some(
        ({ name, in: place }) => name === each && (place === 'path' || each === 'key'),
      );
    const given = Object.fromEntries(Object.entries(values).filter(([each]) => isNeeded(each)));
    const range = name.startsWith('stream') && { from: block.number, until: block.number };
    t.equal((await call(name, { ...given, ...range })).status, 200, name);
  }
});

t.test('OpenAPI of the sidecar: has nothing that holds only for an orderer', async (t) => {
  const text = JSON.stringify({ ...document, components: undefined });
  t.strictSame(
    text.match(/this orderer|Verbatim-Height|minHeight|"certificate"|\/cluster/gi),
    null,
  );
});

const stopQuorum = () => kill(ordererHome(network.home, 3), ordererHome(network.home, 4));

t.test('generated client: without a quorum, a write is no success', async (t) => {
  await stopQuorum();
  const late = await call('submitTransactions', { timeout: 1 }, { late: true });
  t.strictSame([late.status, late.data.outcome], [503, 'unknown']);
  const early = await call('submitTransactions', { wait: 'admitted' }, { early: true });
  t.strictSame([early.status, early.data.status], [202, 'admitted']);
  await startOrderers(network);
});

t.test(
  'syslog-ng: its batches outlast an outage, and no line is doubled',
  { skip: skipReason('syslog-ng') },
  async (t) => {
    const folder = await makeTempFolder(t);
    const [log, settings] = [join(folder, 'app.log'), join(folder, 'syslog-ng.conf')];
    writeFileSync(
      settings,
      `@version: 3.38
      options { use-uniqid(yes); time-reopen(1); };
      log {
        source { file("${log}" flags(no-parse)); };
        destination {
          http(url("${sidecar}/v1/transactions?keyField=id&timeout=1") headers("content-type: application/x-ndjson")
               body("$(format-json id=$UNIQID message=$MESSAGE)") batch-lines(10) batch-timeout(100));
        };
        flags(flow-control);
      };\n`,
    );
    const lines = Array.from({ length: 50 }, (_, index) => `line ${index % 40}: "Müller" \\`);
    const write = (from: number, to: number) =>
      appendFileSync(log, `${lines.slice(from, to).join('\n')}\n`);
    const shipped = async () =>
      (await listData()).flatMap((data) => JSON.parse(data).message ?? []);
    const countRefusals = async () => {
      const metrics = await (await fetch(`${sidecar}/metrics`)).text();
      return Number(
        /_count.operation="submitTransactions",status="503"} (\d+)/.exec(metrics)?.[1] ?? 0,
      );
    };
    write(0, 25);
    const files = ['persist-file', 'pidfile', 'control'].map(
      (name) => `--${name}=${join(folder, name)}`,
    );
    const flags = ['--foreground', '--stderr', '--no-caps', `--cfgfile=${settings}`, ...files];
    await runUntil(t, ['syslog-ng', ...flags], /starting up/);
    await until(async () => (await shipped()).length >= 25);
    await stopQuorum();
    // More than the three attempts after which syslog-ng drops a batch that has failed in another way.
    const refusalsMin = (await countRefusals()) + 4;
    write(25, 50);
    await until(async () => (await countRefusals()) >= refusalsMin);
    await startOrderers(network);
    await until(async () => (await shipped().catch(() => [])).length >= lines.length);
    t.strictSame(await shipped(), lines);
  },
);
