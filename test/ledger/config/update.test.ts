import t from 'tap';
import { toHex } from '../../../base/text.ts';
import { headerHash, parseBlock } from '../../../ledger/block.ts';
import {
  type ApprovedStatement,
  type Approver,
  approve,
  encodeStatement,
  encodeUpdate,
  parseUpdate,
} from '../../../ledger/config/approval.ts';
import { channelConfig } from '../../../ledger/config/config.ts';
import { encodeConfig } from '../../../ledger/config/encode-config.ts';
import { makeGenesis } from '../../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import { portableCrypto } from '../../../ledger/crypto/portable.ts';
import { encodeEnvelope, serializedIdentity } from '../../../ledger/envelope.ts';
import { concat } from '../../../ledger/protobuf.ts';
import { checkProposedUpdate } from '../../../ledger/updates/proposed-update.ts';
import {
  type ConfigChange,
  configUpdate,
  restartRequest,
  validateUpdate,
} from '../../../ledger/updates/update.ts';
import { makeReceipt, verifyReceipt } from '../../../ledger/verify/receipt.ts';
import { Auditor } from '../../support/auditor.ts';
import { certifiedBlock } from '../../support/certified-block.ts';
import { fabricGenesis, flipped } from '../../support/vectors.ts';

const administrators = ['ann', 'bob', 'cem', 'dan'].map((name) => {
  const { signer } = generateSigner(name === 'cem' ? 'p256' : 'ed25519');
  return { identity: serializedIdentity(name, signer.publicKeyPem), signer };
});
const [ann, bob, cem, dan] = administrators as [Approver, Approver, Approver, Approver];
const orderers = [1, 2, 3, 4, 5, 6, 7, 8].map((id) => {
  const { signer } = generateSigner('ed25519');
  const identity = signer.publicKeyPem;
  return { id, signer, host: 'localhost', port: 7000 + id, mspId: 'OrdererMSP', identity };
});
const members = orderers.map(({ signer, ...member }) => member);
const [first, second] = members as [(typeof members)[0], (typeof members)[0]];
const firstFour = orderers.slice(0, 4);

function genesisOf(nonce: number): Uint8Array {
  return makeGenesis({
    channel: 'main',
    consenters: members.slice(0, 4),
    writers: 'anyone',
    administrators: [ann, bob, cem].map(({ identity }) => identity),
    timestampMs: 0,
    nonce: new Uint8Array(24).fill(nonce),
  });
}
const genesis = genesisOf(1);
const options = { timestampMs: 1_700_000_000_000, nonce: new Uint8Array(24).fill(5) };

const update = (change: ConfigChange, approvers: [Approver, ...Approver[]] = [ann, bob]) =>
  configUpdate(nodeCrypto, genesis, change, approvers, options);
const validate = (envelope: Uint8Array, current = genesis, timeMs = 0) =>
  validateUpdate(nodeCrypto, current, envelope, timeMs);
const addFifth = { consenters: members.slice(0, 5) };
const nonceOf = (byte: number) => new Uint8Array(24).fill(byte);
const restart = (id: number, nonce = nonceOf(id), current = genesis, by = id) => {
  const { signer } = orderers[by - 1]!;
  return restartRequest(nodeCrypto, current, { id, nonce, signer }, options);
};

t.test(
  'config update: administrators can change everything, and the block has the new config',
  async (t) => {
    const changes: ConfigChange[] = [
      addFifth,
      { consenters: members.slice(1, 4) },
      { consenters: members.slice(1, 5) },
      { consenters: [{ ...first, identity: members[7]!.identity }, ...members.slice(1, 4)] },
      { consenters: [{ ...first, host: 'elsewhere', port: 1 }, ...members.slice(1, 4)] },
      { settings: { window: 64, checkpointInterval: 16, verify: 'all' } },
      { settings: { writers: 'listed' }, writers: [dan.identity] },
      { administrators: [dan.identity] },
    ];
    for (const change of changes) {
      const envelope = update(change);
      const result = validate(envelope);
      t.match(result, { kind: 'update', config: { ...change, sequence: 1 } });
      t.strictSame(validateUpdate(portableCrypto, genesis, envelope, 0).kind, 'update');
      const block = certifiedBlock(genesis, [envelope], firstFour, { lastConfig: 1 });
      const { consenters, hash, isOrderedByFabric, ...config } = channelConfig(nodeCrypto, block);
      t.match(result, { config: { ...config, block: undefined } });
      t.match({ consenters, ...config }, { ...change, sequence: 1, block: 1 });
    }
    t.strictSame(update(addFifth), update(addFifth), 'equal changes give equal bytes');
  },
);

t.test(
  'config update: the approvals of exactly half of the administrators are too few',
  async (t) => {
    const change = { administrators: administrators.map(({ identity }) => identity) };
    const current = certifiedBlock(genesis, [update(change)], firstFour, { lastConfig: 1 });
    const approvedBy = (...approvers: [Approver, ...Approver[]]) =>
      validate(configUpdate(nodeCrypto, current, addFifth, approvers, options), current);
    t.match(approvedBy(ann, bob), { code: 'config-unauthorised', why: /2 of 4/ });
    t.match(approvedBy(ann, bob, dan), { kind: 'update' });
  },
);

t.test('config update: requires approvals of more than half of the administrators', async (t) => {
  t.match(validate(update(addFifth, [cem, ann])), { kind: 'update' });
  t.match(validate(update(addFifth, [ann, bob, cem])), { kind: 'update' });
  const tooFew = { code: 'config-unauthorised', why: /1 of 3 administrators approved/ };
  t.match(validate(update(addFifth, [ann])), tooFew);
  t.match(validate(update(addFifth, [ann, ann])), tooFew, 'one administrator twice');
  t.match(validate(update(addFifth, [ann, dan])), tooFew, 'not an administrator');
  t.match(validate(update(addFifth, [ann, { ...bob, signer: dan.signer }])), tooFew, 'another key');
  const renamed = serializedIdentity('other', ann.signer.publicKeyPem);
  t.match(validate(update(addFifth, [ann, { ...ann, identity: renamed }])), tooFew, 'another name');
});

t.test('config update: one key listed under several names approves once', async (t) => {
  const names = ['x', 'y', 'z'].map((name) => serializedIdentity(name, ann.signer.publicKeyPem));
  const sharedKeyGenesis = makeGenesis({
    channel: 'main',
    consenters: members.slice(0, 4),
    writers: 'anyone',
    administrators: names,
    timestampMs: 0,
    nonce: options.nonce,
  });
  const [one, ...others] = names.map((identity) => ({ ...ann, identity })) as [Approver, Approver];
  const envelope = configUpdate(nodeCrypto, sharedKeyGenesis, addFifth, [one, ...others], options);
  t.match(validate(envelope, sharedKeyGenesis), { why: /1 of 3 administrators approved/ });
});

t.test('config update: is valid only once, after one config block of one chain', async (t) => {
  const envelope = update(addFifth);
  const block = certifiedBlock(genesis, [envelope], firstFour, { lastConfig: 1 });
  t.match(validate(envelope, block), {
    code: 'config-outdated',
    why: /it has sequence 1, expected 2/,
  });
  t.match(validate(envelope, genesisOf(2)), { code: 'config-unauthorised', why: /another chain/ });
  t.match(validate(envelope, fabricGenesis), { code: 'config-invalid', why: /channel mychannel/ });
  const other = certifiedBlock(genesis, [update({})], firstFour, { lastConfig: 1 });
  const later = configUpdate(nodeCrypto, block, {}, [ann, bob], options);
  t.match(validate(later, block), { kind: 'update', config: { sequence: 2 } });
  t.match(
    validate(later, other),
    { code: 'config-unauthorised' },
    'the same number, another config',
  );
  t.match(validate(later), { code: 'config-outdated' });
});

t.test('config update: rejects a config that cannot work or cannot be changed again', async (t) => {
  const four = (...changed: typeof members) => [...changed, ...members.slice(changed.length, 4)];
  const spaced = { ...second, identity: `\n${first.identity}` };
  const bad: [ConfigChange, RegExp][] = [
    [{ consenters: [] }, /no consenters/],
    [{ consenters: four(first, { ...second, id: 1 }) }, /unique ID/],
    [{ consenters: four(first, { ...second, identity: first.identity }) }, /a unique key/],
    [{ consenters: four(first, spaced) }, /a unique key/],
    [{ consenters: four({ ...first, identity: 'nobody' }) }, /no valid Ed25519 or P-256 key/],
    [{ settings: { window: 100 } }, /power of two/],
    [{ settings: { window: 16 } }, /checkpointInterval .*half of window/],
    [{ administrators: [] }, /one administrator/],
    [{ administrators: [serializedIdentity('x', 'pem')] }, /one administrator/],
    [{ administrators: [ann.identity, ann.identity] }, /one administrator/],
    [{ settings: { envelopeBytesMax: 1_000 } }, /envelopeBytesMax .*too small/],
  ];
  for (const [change, why] of bad) {
    t.match(validate(update(change)), { code: 'config-invalid', why });
  }
});

t.test('config update: the remaining consenters must be a quorum of the new ones', async (t) => {
  const tooFewRetained = { code: 'config-invalid', why: /fewer at a time/ };
  t.match(validate(update({ consenters: members.slice(0, 6) })), { kind: 'update' }, '4 of 6');
  t.match(validate(update({ consenters: members.slice(0, 7) })), tooFewRetained, '4 of 7');
  t.match(validate(update({ consenters: members.slice(2, 6) })), tooFewRetained, '2 of 4');
  const swapped = { ...first, identity: second.identity };
  const keys = [swapped, { ...second, identity: first.identity }, ...members.slice(2, 4)];
  t.match(
    validate(update({ consenters: keys })),
    tooFewRetained,
    'two consenters with swapped keys',
  );
});

t.test('restart: a consenter can request only its own restart', async (t) => {
  const envelope = restart(2);
  const result = validate(envelope, genesis, 7_000);
  t.match(result, { kind: 'update', config: { sequence: 1 } });
  const block = certifiedBlock(genesis, [envelope], firstFour, { lastConfig: 1, timeMs: 7_000 });
  const { consenters } = channelConfig(nodeCrypto, block);
  t.strictSame(
    consenters.map(({ lastRestart }) => lastRestart),
    [undefined, { nonce: nonceOf(2), timeMs: 7_000 }, undefined, undefined],
  );
  t.match(validate(restart(2, nonceOf(1), genesis, 3)), { code: 'config-unauthorised' });
  t.match(validate(restart(2, new Uint8Array(1_000))), { code: 'config-invalid' });
  t.throws(() => restart(5), /5 is not a consenter/);

  const { headers, config, approved } = parseUpdate(envelope)!;
  const asSecond = { identity: headers.creator, signer: orderers[1]!.signer };
  const statementOnly = (approvals: ApprovedStatement['approvals']) =>
    encodeUpdate({ ...headers, ...options }, config, { ...approved, approvals }, asSecond);
  t.match(validate(statementOnly([])), { code: 'config-unauthorised' });
  const byAnother = approve(approved.statement, [{ ...asSecond, signer: orderers[2]!.signer }]);
  t.match(validate(statementOnly(byAnother.approvals)), { code: 'config-unauthorised' });
  const asConfig = configUpdate(nodeCrypto, genesis, addFifth, [asSecond], options);
  t.match(validate(asConfig), { code: 'config-unauthorised', why: /0 of 3 administrators/ });
});

t.test(
  'restart: at most one in ten seconds for each consenter, even after other config blocks',
  async (t) => {
    const at = (timeMs: number) => ({ lastConfig: 1, timeMs });
    const restartedOnce = certifiedBlock(genesis, [restart(2)], firstFour, at(7_000));
    const again = (id: number, current: Uint8Array) => restart(id, nonceOf(9), current);
    t.match(validate(again(2, restartedOnce), restartedOnce, 16_999), { code: 'restart-too-soon' });
    t.match(validate(again(2, restartedOnce), restartedOnce, 17_000), { kind: 'update' });
    t.match(
      validate(again(3, restartedOnce), restartedOnce, 7_001),
      { kind: 'update' },
      'another consenter',
    );
    const other = certifiedBlock(restartedOnce, [again(3, restartedOnce)], firstFour, at(8_000));
    t.match(validate(again(2, other), other, 16_999), { code: 'restart-too-soon' });
    const changed = configUpdate(nodeCrypto, other, addFifth, [ann, bob], options);
    const third = certifiedBlock(other, [changed], firstFour, at(9_000));
    t.match(channelConfig(nodeCrypto, third).consenters, [
      {},
      { lastRestart: { nonce: nonceOf(2), timeMs: 7_000 } },
      { lastRestart: { nonce: nonceOf(9), timeMs: 8_000 } },
    ]);
    t.match(validate(again(2, third), third, 16_999), { code: 'restart-too-soon' });
    t.match(validate(again(2, third), third, 17_000), { kind: 'update' });
  },
);

t.test('restart: administrators cannot set restarts in a config update', async (t) => {
  const lastRestart = { nonce: nonceOf(1), timeMs: 5 };
  const consenters = members.slice(0, 4).map((member) => ({ ...member, lastRestart }));
  t.match(validate(update({ consenters })), {
    config: { consenters: [{ lastRestart: undefined }] },
  });
  const currentConfig = channelConfig(nodeCrypto, genesis);
  const config = encodeConfig({ ...currentConfig, sequence: 1, consenters });
  const { sha256 } = nodeCrypto;
  const digest = sha256(headerHash(sha256, parseBlock(genesis)!.header), config);
  const approved = approve(encodeStatement('main', 'config', digest), [ann, bob]);
  const forged = encodeUpdate({ ...options, channel: 'main' }, config, approved, ann);
  t.match(validate(forged), { code: 'config-invalid', why: /not canonically encoded/ });
});

t.test('config update: rejects an envelope with any byte changed, removed or added', async (t) => {
  for (const envelope of [update({ settings: { depth: 3 } }, [ann, bob]), restart(1)]) {
    for (let at = 0; at < envelope.length; at += 13) {
      if (validate(flipped(envelope, at)).kind !== 'rejected') t.fail(`byte ${at}`);
    }
    t.match(validate(envelope.subarray(0, -1)), { code: 'config-invalid' });
    t.match(validate(concat([envelope, Uint8Array.of(0)])), { code: 'config-invalid' });
    const { payload } = parseUpdate(envelope)!;
    const longer = concat([payload, Uint8Array.of(0x1a, 0)]);
    t.match(validate(encodeEnvelope(longer, ann.signer.sign(longer))), { code: 'config-invalid' });
  }
  t.match(validate(new Uint8Array(0)), { code: 'config-invalid' });
});

t.test(
  'audit: blocks must be signed by the consenters that were configured before them',
  async (t) => {
    const envelope = update({ consenters: members.slice(1, 5) });
    const config = certifiedBlock(genesis, [envelope], firstFour.slice(1), { lastConfig: 1 });
    const data = encodeEnvelope(Uint8Array.of(0x12, 0), Uint8Array.of(1));
    const next = (signers: typeof orderers) =>
      certifiedBlock(config, [data], signers, { lastConfig: 1 });
    const auditor = new Auditor(nodeCrypto, genesis);
    const early = certifiedBlock(genesis, [envelope], orderers.slice(2, 5), { lastConfig: 1 });
    t.match(auditor.check(early), /by 5, .*not a consenter/);
    t.equal(auditor.check(config), undefined);
    t.match(auditor.check(next(orderers.slice(0, 3))), /by 1, .*not a consenter/);
    const good = next(orderers.slice(2, 5));
    t.equal(auditor.check(good), undefined);

    const source = {
      channel: 'main',
      genesisHash: toHex(new Auditor(nodeCrypto, genesis).genesisHash),
    };
    const receipt = (configBlocks: Uint8Array[]) =>
      makeReceipt(nodeCrypto, { ...source, blockBytes: good, index: 0, configBlocks });
    t.match(verifyReceipt(nodeCrypto, receipt([config]), genesis), { ok: true, block: 2, n: 4 });
    t.match(verifyReceipt(nodeCrypto, receipt([]), genesis), { ok: false });
  },
);

t.test(
  'config update: one that cannot run is not proposed, but is valid once ordered',
  async (t) => {
    const many = Array.from({ length: 200 }, () =>
      serializedIdentity('many', generateSigner('ed25519').signer.publicKeyPem),
    );
    const withId = (id: number) => ({
      consenters: [...members.slice(0, 4), { ...members[4]!, id }],
    });
    const pruned = (blockEnvelopesMax: number): ConfigChange => ({
      settings: {
        strictBlocks: true,
        hardened: true,
        pruning: 'allowed',
        window: 8_192,
        blockEnvelopesMax,
      },
    });
    const propose = (change: ConfigChange) =>
      checkProposedUpdate(nodeCrypto, genesis, update(change), 0);
    for (const [largest, beyond, why] of [
      [withId(2 ** 32 - 1), withId(2 ** 32), /orderer is at most/],
      [{ administrators: many.slice(1) }, { administrators: many }, /at most 100 approvals/],
      [pruned(4_092), pruned(4_093), /blockEnvelopesMax .*at most 4092/],
    ] as const) {
      t.equal(propose(largest), undefined);
      t.match(propose(beyond), { isHazard: true, why });
      t.match(validate(update(beyond)), { kind: 'update' });
    }
  },
);
