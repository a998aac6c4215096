/** The settings `faultModel` and `strictBlocks` and the counters, in block 0, in updates and in restarts. */
import t from 'tap';
import { headerHash, parseBlock } from '../../../ledger/block.ts';
import {
  approve,
  encodeStatement,
  encodeUpdate,
  parseUpdate,
} from '../../../ledger/config/approval.ts';
import { readChoices } from '../../../ledger/config/choice-fields.ts';
import { consensusMetadataOf } from '../../../ledger/config/config.ts';
import { encodeConfig } from '../../../ledger/config/encode-config.ts';
import { operatorRestartBlock } from '../../../ledger/config/operator-restart.ts';
import { type CounterEntry, formatCounter, parseCounter } from '../../../ledger/counters.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { faultModelNames } from '../../../ledger/fault-model.ts';
import { getUint, uintField } from '../../../ledger/protobuf.ts';
import { parsePublicKey } from '../../../ledger/public-key.ts';
import { restartRequest } from '../../../ledger/updates/update.ts';
import { auditBlock } from '../../../ledger/verify/audit.ts';
import {
  administrator,
  envelopeOptions,
  instanceOf,
  ModelChain,
  members,
} from '../../support/model-chain.ts';

const three = members.slice(0, 3);
const options = { ...envelopeOptions, channel: 'main' };
const countersOf = ({ config }: ModelChain) =>
  config.consenters.map(({ counter }) => counter && formatCounter(counter));
const modelStatedIn = (envelope: Uint8Array) =>
  [undefined, 'byzantine', 'hybrid', 'crash'][
    getUint(consensusMetadataOf(parseUpdate(envelope)!.config), 1013)
  ];
/** The three consenters, of which the first ones have these counters. */
const withCounters = (...counters: readonly (CounterEntry | undefined)[]) =>
  three.map((member, index) =>
    index < counters.length ? { ...member, counter: counters[index] } : member,
  );

/** An update with these bytes as its config, approved by the administrator or by consenter 1. */
function approved(chain: ModelChain, config: Uint8Array, purpose: 'config' | 'restart' = 'config') {
  const { sha256 } = nodeCrypto;
  const digest = sha256(headerHash(sha256, parseBlock(chain.configBlock)!.header), config);
  const { creator } = parseUpdate(restart(chain, 1, 0))!.headers;
  const approver = purpose === 'config' ? administrator : { ...members[0]!, identity: creator };
  const approvals = approve(encodeStatement('main', purpose, digest), [approver]);
  return encodeUpdate(options, config, approvals, approver);
}

function restart(chain: ModelChain, id: number, byte: number): Uint8Array {
  const request = { id, nonce: instanceOf(byte), signer: members[id - 1]!.signer };
  return restartRequest(nodeCrypto, chain.configBlock, request, options);
}

t.test('config: block 0 has the fault model, and counters only in hybrid', async (t) => {
  for (const name of faultModelNames) {
    for (const n of [1, 3]) {
      const consenters = members.slice(0, n);
      const chain = new ModelChain(name, consenters);
      t.match(chain.config, { settings: { faultModel: name }, faultModel: { name, n } });
      const counters = consenters.map(({ counter }) => formatCounter(counter));
      t.strictSame(countersOf(chain), name === 'hybrid' ? counters : Array(n).fill(undefined));
    }
  }
  t.throws(() => new ModelChain('raft' as 'crash', three), /byzantine, hybrid or crash/);
  t.throws(() => readChoices(uintField(1013, 4)), /value 4, unknown/);
});

t.test('config: hybrid needs a valid counter with its own key at each consenter', async (t) => {
  const { key, instance } = members[0]!.counter;
  const cases: readonly (readonly [CounterEntry | undefined, RegExp])[] = [
    [undefined, /consenter 1 has no counter/],
    [{ key: key.subarray(1), instance }, /counter of consenter 1 .*Ed25519 key/],
    [{ key: new Uint8Array(32), instance }, /counter of consenter 1 .*Ed25519 key/],
    [{ key, instance: instance.subarray(1) }, /instance of 24 bytes/],
    [members[1]!.counter, /consenter 2 .*same key .*counter of consenter 1/],
    [{ key: parsePublicKey(members[2]!.identity)!.bytes, instance }, /same key as consenter 3/],
  ];
  const chain = new ModelChain('crash', three);
  for (const [counter, why] of cases) {
    const consenters = withCounters(counter);
    t.throws(() => new ModelChain('hybrid', consenters), why);
    const update = chain.update({ settings: { faultModel: 'hybrid' }, consenters });
    t.match(chain.validate(update), { code: 'config-invalid', why });
  }
});

t.test('config update: one that drops the fault model is refused', async (t) => {
  for (const name of ['hybrid', 'crash'] as const) {
    const chain = new ModelChain(name, three);
    const { config } = chain;
    // An earlier version encodes this, whatever it was asked to change.
    const settings = { ...config.settings, faultModel: 'byzantine' } as const;
    const dropped = encodeConfig({ ...config, sequence: 1, settings });
    const why = new RegExp(`drops .*faultModel.* ${name}`);
    t.match(chain.validate(approved(chain, dropped)), { code: 'config-invalid', why });
    const unrelated = chain.update({ settings: { depth: 8 } });
    t.match(chain.validate(unrelated), { config: { faultModel: { name } } });
  }
});

t.test('config update: only the return to byzantine differs from earlier versions', async (t) => {
  const chain = new ModelChain('hybrid', three);
  const back = chain.update({ settings: { faultModel: 'byzantine' } });
  t.equal(modelStatedIn(back), 'byzantine');
  chain.appendConfig(back);
  t.strictSame(countersOf(chain), [undefined, undefined, undefined]);
  for (const envelope of [chain.update({ consenters: three }), restart(chain, 1, 9)]) {
    t.equal(modelStatedIn(envelope), undefined);
    t.match(chain.validate(envelope), { kind: 'update' });
  }
  const restated = encodeConfig(
    { ...chain.config, sequence: 2 },
    {
      ...chain.config.settings,
      faultModel: 'crash',
      strictBlocks: false,
      proofs: false,
      hardened: false,
    },
  );
  t.match(chain.validate(approved(chain, restated)), { why: /not canonically encoded/ });
});

t.test(
  'strict blocks: every change keeps the setting, and an update that drops it is refused',
  async (t) => {
    const chain = new ModelChain('hybrid', three);
    chain.appendConfig(chain.update({ settings: { strictBlocks: true } }));
    const strict = { config: { settings: { strictBlocks: true } } };
    t.match(chain.validate(chain.update({ settings: { faultModel: 'crash' } })), strict);
    t.match(chain.validate(restart(chain, 1, 9)), strict);
    const block = operatorRestartBlock(nodeCrypto, chain.config, chain.configBlock, [
      administrator,
    ]);
    t.match(auditBlock(nodeCrypto, chain.config, block), { head: strict });
    // An earlier version encodes this, whatever it was asked to change.
    const settings = { ...chain.config.settings, strictBlocks: false };
    const dropped = approved(chain, encodeConfig({ ...chain.config, sequence: 2, settings }));
    t.match(chain.validate(dropped), {
      code: 'config-invalid',
      why: /drops the setting strictBlocks/,
    });
  },
);

t.test(
  'strict blocks: after they are switched off, configs are those of earlier versions',
  async (t) => {
    const chain = new ModelChain('byzantine', three);
    const metadataOf = (envelope: Uint8Array) => consensusMetadataOf(parseUpdate(envelope)!.config);
    const earlier = metadataOf(chain.update({}));
    for (const strictBlocks of [true, false]) {
      chain.appendConfig(chain.update({ settings: { strictBlocks } }));
      t.equal(chain.config.settings.strictBlocks, strictBlocks);
    }
    for (const envelope of [chain.update({}), restart(chain, 1, 9)]) {
      t.strictSame(metadataOf(envelope), earlier);
      t.match(chain.validate(envelope), { kind: 'update' });
    }
  },
);

t.test('config update: the staying consenters form the quorum of the new model', async (t) => {
  const chain = new ModelChain('crash', three);
  const growTo = (n: number, faultModel: 'crash' | 'byzantine') =>
    chain.validate(chain.update({ consenters: members.slice(0, n), settings: { faultModel } }));
  t.match(growTo(5, 'crash'), { kind: 'update' });
  t.match(growTo(6, 'crash'), { why: /only 3 .* 4 are required/ });
  t.match(growTo(4, 'byzantine'), { kind: 'update' });
  t.match(growTo(5, 'byzantine'), { why: /only 3 .* 4 are required/ });
});

t.test('config update: a quorum keeps its counters', async (t) => {
  const chain = new ModelChain('hybrid', three);
  const replace = (...counters: CounterEntry[]) =>
    chain.validate(chain.update({ consenters: withCounters(...counters) }));
  const renewed = { key: members[1]!.counter.key, instance: instanceOf(9) };
  t.match(replace(members[5]!.counter), { kind: 'update' });
  const why = /only 1 .*their counter, 2 /;
  t.match(replace(members[5]!.counter, members[6]!.counter), { code: 'config-invalid', why });
  t.match(replace(members[5]!.counter, renewed), { code: 'config-invalid', why });
});

t.test('restart: its nonce becomes the instance of the counter, and the key stays', async (t) => {
  const chain = new ModelChain('hybrid', three);
  const [first, second, third] = three.map(({ counter }) => counter) as CounterEntry[];
  const instance = instanceOf(9);
  const restartWith = (...counters: CounterEntry[]) => {
    const consenters = withCounters(...counters).map((entry) =>
      entry.id === 1 ? { ...entry, lastRestart: { nonce: instance, timeMs: 0 } } : entry,
    );
    const config = encodeConfig({ ...chain.config, sequence: 1, consenters });
    return chain.validate(approved(chain, config, 'restart'));
  };
  const renewed = { ...first!, instance };
  const refused = { code: 'config-invalid', why: /new nonce/ };
  t.match(restartWith(renewed), { kind: 'update' });
  t.match(restartWith(first!), refused, 'the old instance');
  t.match(restartWith({ ...members[5]!.counter, instance }), refused, 'another key');
  t.match(restartWith(renewed, { ...second!, instance }), refused, "another consenter's instance");

  chain.appendConfig(restart(chain, 1, 9));
  chain.appendConfig(restart(chain, 2, 8));
  chain.appendConfig(chain.update({ settings: { depth: 8 } }));
  const expected = [renewed, { ...second!, instance: instanceOf(8) }, third!];
  t.strictSame(countersOf(chain), expected.map(formatCounter), 'later configs keep the instances');
});

t.test('operator restart: may replace all counters, but not the fault model', async (t) => {
  const { config, configBlock } = new ModelChain('hybrid', three);
  const audit = (change: object) =>
    auditBlock(
      nodeCrypto,
      config,
      operatorRestartBlock(nodeCrypto, config, configBlock, [administrator], change),
    );
  const counters = members.slice(3, 6).map(({ counter }) => counter);
  t.match(audit({ consenters: withCounters(...counters) }), {
    head: { config: { consenters: counters.map((counter) => ({ counter })) } },
  });
  t.type(audit({ consenters: withCounters(undefined) }), 'string');
  t.type(audit({ settings: { ...config.settings, faultModel: 'crash' } }), 'string');
});

t.test('counter entry: only its exact text is parsed', async (t) => {
  const { counter } = members[0]!;
  const text = formatCounter(counter);
  t.strictSame(parseCounter(text), counter);
  const edits = [...text].flatMap((_, at) =>
    ['', ':', 'G', '00'].map((other) => text.slice(0, at) + other + text.slice(at + 1)),
  );
  const malformed = [...edits, '', `${text}:`, `${text}\n`].filter((edit) => edit !== text);
  t.strictSame(malformed.filter(parseCounter), []);
});
