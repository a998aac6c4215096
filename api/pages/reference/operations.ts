/** Describes the operations of the OpenAPI document, each with a curl line. */
import { badge, type Column, command, table } from '../layout.ts';
import { type Child, element, h, link, prose } from '../markup.ts';
import type { Content, OpenApiDocument, Operation, Parameter } from './document.ts';
import { drawMeaning, drawMembers } from './schemas.ts';

type Endpoint = ReturnType<typeof listEndpoints>[number];

const channelPrefix = '/v1/channels/{channel}';

/** An operation of a channel has two paths, and is listed once. */
export function listEndpoints({ paths }: OpenApiDocument) {
  return Object.entries(paths)
    .filter(
      ([path]) => !(path.startsWith(channelPrefix) && path.replace(channelPrefix, '/v1') in paths),
    )
    .flatMap(([path, operations]) =>
      Object.entries(operations).map(([method, operation]) => {
        const other = path.replace(/^\/v1/, channelPrefix);
        return {
          id: [method, ...(path.match(/\w+/g) ?? ['root'])].join('-'),
          method: method.toUpperCase(),
          path,
          /** The path of the same operation that names a channel. */
          channelPath: other !== path && other in paths ? other : undefined,
          operation,
        };
      }),
    );
}

export function drawEndpoint(endpoint: Endpoint): Child {
  const { id, method, path, channelPath, operation } = endpoint;
  const { operationId, summary, description, parameters = [], requestBody, responses } = operation;
  const name = `${method} ${path}`;
  const role = roleOf(operation);
  const responseColumns: readonly Column<[string, Operation['responses'][string]]>[] = [
    ['Status', ([status]) => h('code', status === 'default' ? 'others' : status)],
    [
      'Response',
      ([, { description, content = {}, headers = {} }]) => [
        prose(description),
        drawContent(name, content),
        Object.entries(headers).map(([header, { description }]) =>
          h('p.note', h('code', header), ': ', prose(description)),
        ),
      ],
    ],
  ];
  return element(
    'details.entry',
    { id },
    h(
      'summary',
      h('h3', badge(method === 'GET' ? 'accent' : 'good', method), ' ', h('code', path)),
      h('span.note', prose(summary)),
    ),
    description !== undefined && h('p', prose(description)),
    h(
      'p.note',
      role === undefined ? 'Needs no role.' : ['Role: ', link('#security', role), '.'],
      operationId !== undefined && [' Operation ', h('code.operation-id', operationId), '.'],
      channelPath !== undefined && [' Also at ', h('code', channelPath), '.'],
    ),
    command(drawExample(endpoint)),
    parameters.length > 0 && [
      h('h4', 'Parameters'),
      table(`Parameters of ${name}`, parameterColumns, parameters),
    ],
    requestBody && [h('h4', 'Body'), drawContent(name, requestBody.content)],
    h('h4', 'Responses'),
    table(`Responses of ${name}`, responseColumns, Object.entries(responses)),
  );
}

function roleOf({ security = [] }: Operation): string | undefined {
  return security.flatMap((requirement) => Object.values(requirement).flat())[0];
}

const parameterColumns: readonly Column<Parameter>[] = [
  ['Name', (parameter) => [h('code', parameter.name), h('span.note', ` ${parameter.in}`)]],
  ['Value', ({ schema, description }) => drawMeaning(schema, description)],
];

function drawContent(label: string, content: Content): Child {
  return Object.entries(content).map(([type, { schema }]) =>
    h('div', h('code.note', type), ' ', drawMeaning(schema), drawMembers(label, schema)),
  );
}

/** Values for parameters of paths. Others become variables of the shell. */
const exampleValues: Readonly<Record<string, string>> = { block: 'latest', code: 'pool-full' };

/** `dashboard/boot.ts` replaces the address by that of the page. */
function drawExample({ method, path, operation }: Endpoint): Child {
  const [type = ''] = Object.keys(operation.responses['200']?.content ?? {});
  const bodyTypes = Object.keys(operation.requestBody?.content ?? {});
  const options = [
    path.endsWith('/stream') && '-N',
    !/^text\/|json$/.test(type) && '-o response.bin',
    bodyTypes.length === 0 && method !== 'GET' && `-X ${method}`,
    bodyTypes.includes('text/plain')
      ? "-H 'Content-Type: text/plain' -d hello"
      : bodyTypes.length > 0 && `-H 'Content-Type: ${bodyTypes[0]}' --data-binary @body`,
  ];
  const filled = path.replace(
    /\{(\w+)\}/g,
    (_, name: string) => exampleValues[name] ?? `'"$${name.toUpperCase()}"'`,
  );
  const start = ['curl', ...options.filter((option) => option !== false)].join(' ');
  return [
    `${start} '`,
    h('span.base-url', 'http://localhost:8001'),
    `${filled}'`.replace(/''$/, ''),
  ];
}
