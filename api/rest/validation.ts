/**
 * Validates the parameters of requests with Ajv. A schema is compiled at its first use, so that the
 * start of an orderer does not wait for all of them.
 */
import { Ajv, type ErrorObject, type ValidateFunction } from 'ajv';
import type { FastifySchemaCompiler } from 'fastify';
import type { Schema } from '../formats/json-schema.ts';
import { type Problem, schemaProblem } from '../http/errors.ts';

let ajv: Ajv | undefined;

function compile(schema: Schema): ValidateFunction {
  // Checking our own schemas against the meta-schema would hold up the first request for 30 ms.
  ajv ??= new Ajv({
    useDefaults: true,
    verbose: true,
    meta: false,
    validateSchema: false,
  }).addKeyword({
    keyword: 'x-maximum',
    type: 'string',
    validate: (maximum: string, text: string) =>
      text.length !== maximum.length || text <= maximum || /\D/.test(text),
  });
  return ajv.compile(schema);
}

/** Completes the values with their defaults. The result has the form that fastify expects. */
export type Validator = (values: Record<string, unknown>) => true | { error: ErrorObject[] };

export function createValidator(schema: Schema): Validator {
  const properties = schema['properties'] as Record<string, Schema>;
  const integers = Object.keys(properties).filter(
    (name) => properties[name]?.['type'] === 'integer',
  );
  let validate: ValidateFunction | undefined;
  return (values) => {
    // Ajv's own conversion would also accept `1e3`, `0x10` and `01`.
    for (const name of integers) {
      const text = values[name];
      if (typeof text === 'string' && /^(0|[1-9]\d*)$/.test(text)) values[name] = Number(text);
    }
    validate ??= compile(schema);
    return validate(values) || { error: validate.errors as ErrorObject[] };
  };
}

/** Bodies stay bytes, of which `submission.ts` checks each item. Handlers parse their own headers. */
const validatorCompiler: FastifySchemaCompiler<Schema> = ({ schema, httpPart }) =>
  httpPart === 'querystring' || httpPart === 'params' ? createValidator(schema) : () => true;

/** fastify's option that replaces its compilers. */
export const schemaController = {
  compilersFactory: {
    buildValidator: () => validatorCompiler as never,
    // Handlers return text, because the JSON of a block is made once for all of its readers.
    buildSerializer: () => () => JSON.stringify,
  },
};

/** Names the first parameter that is not valid. */
export function validationProblem(errors: readonly ErrorObject[]): Problem {
  const { keyword, instancePath, params, parentSchema = {}, data } = errors[0] as ErrorObject;
  if (keyword === 'additionalProperties') {
    const known = Object.keys(parentSchema['properties']).join(', ') || 'none';
    const detail = `unknown parameter; this path supports: ${known}`;
    return schemaProblem(params['additionalProperty'], detail);
  }
  const name = instancePath.slice(1);
  if (Array.isArray(data)) return schemaProblem(name, 'given more than once');
  const { description: _, title, ...rule } = parentSchema;
  return schemaProblem(
    name,
    title ? `must be ${title}` : `invalid value; it must match ${JSON.stringify(rule)}`,
  );
}
