/** Enumerates the single lies about the routes that a command or a program uses. */
import { setTimeout as sleep } from 'node:timers/promises';
import { problems } from '../../api/http/errors.ts';
import { blocksType, problemType } from '../../api/http/media-types.ts';
import {
  type Change,
  changeAt,
  changeJson,
  type Field,
  falseValues,
  flipBit,
  malformedValues,
  type Route,
} from './fields.ts';
import type { Liar, Lie } from './liar.ts';
import {
  type Answer,
  changeItems,
  eventsType,
  forward,
  keepSilent,
  mapItems,
  type Respond,
  typeOf,
} from './lying-server.ts';

/** Shorter than the silence after which a client asks the next orderer. */
const delayMs = 1_500;

/** Lists get one item at a time, and other answers one byte. */
const drip =
  (respond: Respond): Respond =>
  async (question) => {
    const answer = await respond(question);
    const isList = [blocksType, eventsType].includes(typeOf(answer));
    return changeItems(answer, async function* (items) {
      for await (const item of items)
        for (const part of isList ? [item] : Array.from(item, (byte) => Uint8Array.of(byte))) {
          yield part;
          await sleep(delayMs, undefined, question);
        }
    });
  };

const changing =
  (respond: Respond, change: (answer: Answer) => Answer): Respond =>
  async (question) =>
    change(await respond(question));

/** `timesAt`: how often the item with an index is sent; undefined ends the answer. */
const repeating = (respond: Respond, timesAt: (index: number) => number | undefined): Respond =>
  changing(respond, (answer) =>
    changeItems(answer, async function* (items) {
      let index = 0;
      for await (const item of items) {
        for (let left = timesAt(index++) ?? 0; left > 0; left--) yield item;
        if (timesAt(index) === undefined) return;
      }
    }),
  );

const onlyFirst = (respond: Respond) =>
  repeating(respond, (index) => (index === 0 ? 1 : undefined));

const refusal = (code: string, status: number): Answer => ({
  status,
  headers: { 'content-type': problemType },
  items: [Buffer.from(JSON.stringify({ code, status, title: code, detail: 'The liar says so.' }))],
});

/** Lies that need no knowledge of a route, by kind and description. */
function wholeAnswerLies(liar: Liar, otherUrl: string): Record<string, Record<string, Respond>> {
  const { tellTruth, replay } = liar;
  const damaging = (damage: (item: Uint8Array) => Uint8Array) =>
    changing(tellTruth, (answer) => mapItems(answer, damage));
  return {
    chain: Object.fromEntries(
      [...liar.chains].flatMap(([name, respond]) => [
        [`shows ${name}`, respond],
        [`drips ${name}`, drip(respond)],
        [`shows ${name}, one block for each request`, onlyFirst(respond)],
      ]),
    ),
    delay: {
      'is silent': keepSilent,
      'answers late': (question) => sleep(delayMs, question, question).then(tellTruth),
      drips: drip(tellTruth),
    },
    replay: {
      'replays its first answer': replay,
      'signs its first answer again': async (question) =>
        liar.sign(question, await replay(question)),
      'passes on the answer of another orderer': (question) => forward(otherUrl, question),
    },
    failure: {
      'breaks the connection': () => Promise.reject(new Error('broken')),
      'does the work and reports an error': changing(tellTruth, () => refusal('internal', 500)),
    },
    damage: {
      'flips a bit': damaging(flipBit),
      'flips a bit of the header': damaging((item) => flipBit(item, 10)),
      'halves each item': damaging((item) => item.subarray(0, item.length >> 1)),
      'sends no items': changing(tellTruth, (answer) => ({ ...answer, items: [] })),
      'ends after one item': onlyFirst(tellTruth),
      'leaves out the first item': repeating(tellTruth, (index) => Math.min(index, 1)),
      'leaves out the second item': repeating(tellTruth, (index) => (index === 1 ? 0 : 1)),
      'doubles each item': repeating(tellTruth, () => 2),
    },
    refusal: Object.fromEntries(
      Object.entries(problems).map(([code, { status }]) => [
        `answers ${code}`,
        async () => refusal(code, status),
      ]),
    ),
  };
}

/** `other`: the orderer as which the liar poses. `relayUrl`: a running one, whose answers it passes on. */
export type Victims = { readonly other: number; readonly relayUrl: string };

/** How many later requests of a route are tried as the first one that gets a lie of this kind. Default: 1. */
const laterStepsMax: Readonly<Record<string, number>> = { failure: 32, refusal: 0 };

export function enumerateLies(liar: Liar, used: Liar['usedRoutes'], victims: Victims): Lie[] {
  const routes = [...used.keys()].sort((a, b) => (a.name < b.name ? -1 : 1));
  const lies = [
    ...Object.entries(wholeAnswerLies(liar, victims.relayUrl)).flatMap(([kind, table]) =>
      Object.entries(table).flatMap(([name, respond]) => [
        { kind: `${kind} on all routes`, name: `all routes: ${name}`, respond },
        ...routes.map((route) => onRoute(liar, route, { kind, name, respond })),
        ...routes.flatMap((route) =>
          Array.from(
            { length: Math.min(used.get(route)! - 1, laterStepsMax[kind] ?? 1) },
            (_, step) => onRoute(liar, route, later(liar, step + 1, { kind, name, respond })),
          ),
        ),
      ]),
    ),
    ...routes.flatMap((route) =>
      [...fieldLies(liar, route)].map((lie) => onRoute(liar, route, lie)),
    ),
    ...impersonations(liar, routes, victims),
  ];
  return [...new Map(lies.map((lie) => [lie.name, lie])).values()];
}

const onRoute = (liar: Liar, route: Route, { kind, name, respond }: Lie): Lie => ({
  kind,
  name: `${route.name}: ${name}`,
  respond: (question) => (liar.routeOf(question) === route ? respond : liar.tellTruth)(question),
});

/** A procedure may use one route for all its steps. */
function later(liar: Liar, trueAnswers: number, { kind, name, respond }: Lie): Lie {
  let count = 0;
  return {
    kind,
    name: `${name}, from request ${trueAnswers + 1} on`,
    respond: (question) => (count++ < trueAnswers ? liar.tellTruth : respond)(question),
  };
}

const changingField =
  (liar: Liar, path: Field['path'], change: Change): Respond =>
  async (question) => {
    const answer = changeJson(await liar.tellTruth(question), (json) =>
      changeAt(json, path, change),
    );
    // A new signature would undo a lie about the signature.
    return /^(claim,)?signature$|^keys,\*,proof$/.test(path.join())
      ? answer
      : liar.sign(question, answer);
  };

function* fieldLies(liar: Liar, { fields, headers }: Route): Generator<Lie> {
  for (const { path, schema } of fields) {
    const values = {
      'false field': falseValues(schema, liar.secondUrl),
      'malformed field': malformedValues,
    };
    for (const [kind, changes] of Object.entries(values))
      for (const [value, change] of Object.entries(changes)) {
        const name = `${path.join('.') || 'the body'} is ${value}`;
        yield { kind, name, respond: changingField(liar, path, change) };
      }
  }
  for (const header of headers)
    for (const value of ['0', `${2 ** 40}`, 'x']) {
      const respond = changing(liar.tellTruth, (answer) => ({
        ...answer,
        headers: { ...answer.headers, [header.toLowerCase()]: value },
      }));
      yield { kind: 'false field', name: `the header ${header} is ${value}`, respond };
    }
}

/**
 * The liar gives the number of another orderer in place of its own, on one route or on all. It does so at its first
 * port, or at a second one, which it then names wherever an answer has an address.
 */
function* impersonations(liar: Liar, routes: readonly Route[], victims: Victims): Generator<Lie> {
  const { id } = liar.options;
  const kind = 'impersonation';
  const isAddress = (value: unknown): boolean =>
    typeof value === 'string' && value.startsWith('http://') && value !== liar.options.url;
  const advertise = changingField(liar, [], (json) =>
    JSON.parse(JSON.stringify(json), (_, value) => (isAddress(value) ? liar.secondUrl : value)),
  );
  const namesOrderer = (name = ''): boolean => ['id', 'self', 'consenter'].includes(name);
  const rename = (value: unknown, name?: string): unknown => {
    if (value === liar.options.url) return liar.secondUrl;
    if (value === id && namesOrderer(name)) return victims.other;
    // Lists describe all orderers, and not the one that answers.
    if (!(value instanceof Object) || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, rename(each, key)]));
  };
  const pose = {
    kind,
    name: `answers as orderer ${victims.other}`,
    respond: changingField(liar, [], rename),
  };
  const hasNumber = ({ fields }: Route): boolean =>
    fields.some(({ path }) => namesOrderer(path.at(-1)));
  for (const lie of [
    { ...pose, kind: `${kind} on all routes`, name: `all routes: ${pose.name}` },
    ...routes.filter(hasNumber).map((route) => onRoute(liar, route, pose)),
  ]) {
    yield lie;
    yield {
      kind: `${lie.kind} at a second port`,
      name: `${lie.name} at a second port`,
      respond: advertise,
      respondAtSecondPort: lie.respond,
    };
  }
  for (const [name, respond] of liar.chains) {
    const respondAndAdvertise: Respond = (question) =>
      (question.url.pathname.endsWith('/cluster') ? advertise : respond)(question);
    yield {
      kind: 'chain',
      name: `all routes: shows ${name} at both ports`,
      respond: respondAndAdvertise,
    };
  }
}
