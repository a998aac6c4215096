/**
 * Measures the state of a channel by walking all objects that can be reached from it, so that a new map or
 * queue is covered without further work. It does not see what only a closure holds.
 */
import { Session } from 'node:inspector';

export type StateSize = {
  /** Objects, and the entries of arrays, maps and sets. */
  readonly items: number;
  /** Of typed arrays and strings. */
  readonly bytes: number;
  /** The path below which most items are, such as `channel.stages.replica.state.slots`. */
  readonly largestPart: string;
};

type Field = readonly [name: string, value: unknown];

/** `surroundings` are not entered. */
export function measureState(root: object, surroundings: readonly object[]): StateSize {
  const reader = new PrivateFieldReader();
  const seen = new Set<object>([root, ...surroundings]);
  // Breadth first, so that each object counts for its shortest path.
  const queue = [{ value: root, part: new Part('', undefined) }];
  const rootPart = queue[0]!.part;
  let bytes = 0;
  for (const { value: parent, part } of queue) {
    const entries = entriesOf(parent);
    part.items += 1 + (entries?.length ?? 0);
    const visit = (value: unknown, name: string | undefined): void => {
      if (typeof value === 'string') bytes += value.length;
      if (typeof value !== 'object' || value === null || seen.has(value)) return;
      seen.add(value);
      if (ArrayBuffer.isView(value)) {
        part.items++;
        bytes += value.byteLength;
      } else queue.push({ value, part: name === undefined ? part : part.child(name) });
    };
    if (entries !== undefined) for (const entry of entries) visit(entry, undefined);
    if (parent instanceof Map) for (const key of parent.keys()) visit(key, undefined);
    if (entries === undefined)
      for (const [name, value] of [...Object.entries(parent), ...reader.fieldsOf(parent)])
        visit(value, name);
  }
  reader.close();
  return { items: rootPart.total(), bytes, largestPart: rootPart.largest() };
}

function entriesOf(value: object): readonly unknown[] | undefined {
  if (Array.isArray(value)) return value;
  return value instanceof Map || value instanceof Set ? [...value.values()] : undefined;
}

/** The items under one name. All entries of a collection share the names of their fields. */
class Part {
  items = 0;
  readonly #path: string;
  readonly #children = new Map<string, Part>();

  constructor(name: string, parent: Part | undefined) {
    this.#path = parent === undefined || parent.#path === '' ? name : `${parent.#path}.${name}`;
  }

  child(name: string): Part {
    const child = this.#children.get(name) ?? new Part(name, this);
    this.#children.set(name, child);
    return child;
  }

  total(): number {
    return [...this.#children.values()].reduce((sum, child) => sum + child.total(), this.items);
  }

  /** The longest path that has more than half of these items. */
  largest(total = this.total()): string {
    const child = [...this.#children.values()].find((part) => 2 * part.total() > total);
    return child?.largest(total) ?? this.#path;
  }
}

/** The global variable through which objects pass to the inspector and back. */
const handoverName = 'simulationHandover';
const declaresPrivateFields = new WeakMap<object, boolean>();

/** Only the inspector can read the private fields of a class. In its own thread it answers at once. */
class PrivateFieldReader {
  readonly #session = new Session();
  readonly #handover: { instance: object | undefined; values: unknown[] } = {
    instance: undefined,
    values: [],
  };

  constructor() {
    this.#session.connect();
    Object.assign(globalThis, { [handoverName]: this.#handover });
  }

  /** The private fields that hold objects or strings. */
  fieldsOf(instance: object): Field[] {
    if (!hasPrivateFields(instance)) return [];
    this.#handover.instance = instance;
    const { objectId } = this.#post('Runtime.evaluate', {
      expression: `${handoverName}.instance`,
    }).result;
    const { privateProperties = [] } = this.#post('Runtime.getProperties', {
      objectId,
      ownProperties: true,
    });
    const fields = privateProperties.filter(
      ({ value }) => value?.type === 'object' || value?.type === 'string',
    );
    this.#post('Runtime.callFunctionOn', {
      objectId,
      functionDeclaration: `(...values) => { ${handoverName}.values = values; }`,
      arguments: fields.map(({ value }) => ({ objectId: value?.objectId, value: value?.value })),
    });
    return fields.map(({ name }, i) => [name.slice(1), this.#handover.values[i]]);
  }

  #post(method: string, parameters: object): InspectorAnswer {
    let answer: object | undefined;
    this.#session.post(method, parameters, (error, result) => {
      answer = error ?? result;
    });
    if (answer === undefined || answer instanceof Error)
      throw new Error(`the inspector did not execute ${method}`, { cause: answer });
    return answer as InspectorAnswer;
  }

  close(): void {
    this.#session.disconnect();
    Reflect.deleteProperty(globalThis, handoverName);
  }
}

type RemoteValue = { readonly type: string; readonly objectId?: string; readonly value?: unknown };
type InspectorAnswer = {
  readonly result: RemoteValue;
  readonly privateProperties?: readonly { readonly name: string; readonly value?: RemoteValue }[];
};

function hasPrivateFields(instance: object): boolean {
  const type: object = instance.constructor ?? Object;
  if (!declaresPrivateFields.has(type)) declaresPrivateFields.set(type, /#\w/.test(String(type)));
  return declaresPrivateFields.get(type) === true;
}
