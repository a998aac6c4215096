/** Describes JSON Schemas in words and tables. */
import { type Column, table } from '../layout.ts';
import { type Child, element, h, link, prose } from '../markup.ts';
import type { Schema } from './document.ts';

/** Patterns that have a name in the API. Others are shown as they are. */
const patternNames: Readonly<Record<string, string>> = {
  '^(0|[1-9][0-9]{0,19})$': 'decimal number',
  '^[0-9a-f]{64}$': '64 hex digits',
  '^([0-9a-f]{64})?$': '64 hex digits, or empty',
};

const join = (items: readonly Child[], separator: string): Child =>
  items.map((item, index) => [index > 0 && separator, item]);

/** A short phrase, such as "array of Block" or "integer, 1 to 1000". */
function drawType(schema: Schema): Child {
  const name = schema.$ref?.split('/').at(-1);
  if (name !== undefined) return link(`#schema-${name}`, name);
  const alternatives = schema.oneOf ?? schema.anyOf;
  if (alternatives !== undefined) return join(alternatives.map(drawType), ' or ');
  if (schema.items !== undefined) return ['array of ', drawType(schema.items)];
  if (schema.enum !== undefined)
    return join(
      schema.enum.map((value) => h('code', `${value}`)),
      ' | ',
    );
  if (schema.contentMediaType !== undefined) return 'bytes';
  const { type = 'any JSON', pattern, minimum, maximum } = schema;
  const form = schema.format ?? schema.contentEncoding;
  const rule =
    pattern !== undefined
      ? (schema.title ?? patternNames[pattern] ?? `\`${pattern}\``)
      : maximum !== undefined
        ? `${minimum ?? 0} to ${maximum}`
        : form;
  return [[type].flat().join(' or '), rule !== undefined && h('span.note', ' (', prose(rule), ')')];
}

/** The type, the description and the default of a member or a parameter. */
export function drawMeaning(schema: Schema, description = schema.description): Child {
  return [
    drawType(schema),
    schema.default !== undefined && h('span.note', ', default ', h('code', `${schema.default}`)),
    description !== undefined && h('p.note', prose(description)),
  ];
}

type Member = { readonly path: string; readonly schema: Schema; readonly isOptional: boolean };

/** The members of an object, with those of nested objects, such as `signatures[].consenter`. */
function listMembers(schema: Schema, path: string): Member[] {
  const { properties = {}, required = [], items, additionalProperties: others } = schema;
  const below = (name: string) => (path === '' ? name : `${path}.${name}`);
  return [
    ...Object.entries(properties).flatMap(([name, member]) => [
      { path: below(name), schema: member, isOptional: !required.includes(name) },
      ...listMembers(member, below(name)),
    ]),
    ...(items === undefined ? [] : listMembers(items, `${path}[]`)),
    ...(typeof others === 'object' ? listMembers(others, below('*')) : []),
    ...(schema.oneOf ?? schema.anyOf ?? []).flatMap((alternative) =>
      listMembers(alternative, path),
    ),
  ];
}

const memberColumns: readonly Column<Member>[] = [
  ['Field', ({ path, isOptional }) => [h('code', path), isOptional && h('span.note', ' optional')]],
  ['Value', ({ schema }) => drawMeaning(schema)],
];

/** Nothing if the schema has no members of its own. */
export function drawMembers(label: string, schema: Schema): Child {
  const members = listMembers(schema, '');
  return members.length > 0 && table(`Fields of ${label}`, memberColumns, members);
}

export function drawSchema(name: string, schema: Schema): Child {
  return element(
    'details.entry',
    { id: `schema-${name}` },
    h('summary', h('h3', name)),
    schema.description !== undefined && h('p', prose(schema.description)),
    drawMembers(name, schema) || h('p', drawType(schema)),
  );
}
