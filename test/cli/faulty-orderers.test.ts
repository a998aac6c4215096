/** Commands that read the chain, with an orderer that lies. */
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import type { ProblemJson } from '../../api/formats/json-types.ts';
import { fetchConfig } from '../../cli/channel/administration.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
import { requestFailure } from '../../cli/client/connection.ts';
import { openClient, openSubmittingClient } from '../../cli/client/readers.ts';
import { submitInputs } from '../../cli/client/submit-inputs.ts';
import { findRoot } from '../../cli/client/trusted-root.ts';
import { requestTimeoutMs } from '../../cli/network/health.ts';
import { openChannelRestart } from '../../cli/restart/rest-block.ts';
import { isOrdering } from '../../cli/status/diagnosis.ts';
import { fetchNetworkStatus } from '../../cli/status/orderer-states.ts';
import { observe } from '../../cli/status/report.ts';
import { ProblemError } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { concat, toUtf8 } from '../../ledger/protobuf.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { mockOrderers, problemResponse } from '../client/mock-orderers.ts';
import { verbatim } from '../networks/command-line.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { startTestApi } from '../support/test-api.ts';
import { TestCluster } from '../support/test-cluster.ts';
import { TwinChain } from '../support/twin-chain.ts';

type Mock = Awaited<ReturnType<typeof mockOrderers>>;

/** `short` has the first two of the six blocks of `whole`. */
const short = new TwinChain().extend();
const whole = short.fork().extend(4);

/** The orderers run version 0.4, so that a test can change what they report without signing it. */
async function audit(
  t: Test,
  chains: readonly TwinChain[],
  prepare: (mock: Mock) => unknown = () => {},
) {
  const mock = await mockOrderers(t, chains);
  process.env['VERBATIM_API'] = mock.urls.join();
  process.env['VERBATIM_ASK_MEMBERS'] = `${chains.length > 1}`;
  t.teardown(() => delete process.env['VERBATIM_ASK_MEMBERS']);
  for (const row of chains.keys())
    mock.lie(row + 1, /claim|configs/, () => problemResponse(404, 'not-found'));
  prepare(mock);
  return verifyChain(undefined, whole.genesis, () => {});
}

t.test('config: one orderer with a false or an abandoned one stops no command', async (t) => {
  const chain = new TwinChain({ hardened: true }).extend();
  const abandoned = chain.fork().extend(3).reconfigure();
  const { urls, lie } = await mockOrderers(t, [abandoned, chain.restart(), chain, chain]);
  t.match(await fetchConfig(urls), { block: 2 });
  t.match(await fetchConfig(urls.slice(0, 1)), { block: 2 }, 'the config names the other orderers');
  for (const lastConfigBlock of ['999999', '1', undefined]) {
    lie(1, /claim/, async (truth) =>
      Response.json({
        ...Object(await (await truth()).json()),
        history: '0'.repeat(64),
        lastConfigBlock,
      }),
    );
    t.match(await fetchConfig(urls), { block: 2 });
  }
});

t.test('verify chain: an orderer may prune meanwhile', async (t) => {
  for (const count of [1, 2, 4]) {
    const result = await audit(t, Array(count).fill(whole), ({ lie, ports }) => {
      lie(1, /stored/, (truth) => {
        for (const { main } of ports) main.oldest = 4;
        return truth();
      });
    });
    t.match(result, { head: { height: 6 }, oldest: 4 });
  }
});

t.test('verify chain: one orderer makes it neither longer, nor shorter, nor pruned', async (t) => {
  for (const claim of [{}, { height: '999999' }, { height: '1' }, { height: '6', oldest: '4' }]) {
    for (const count of [2, 4]) {
      const auditing = audit(t, Array(count).fill(whole), ({ lie }) => {
        lie(1, /chain/, () => Response.json(claim));
        lie(1, /header/, (truth) => truth('/v1/blocks/1/header'));
        lie(1, /stored/, () => problemResponse(410, 'pruned'));
      });
      // Of two orderers, one can make it fail.
      if (count === 2 && !('height' in claim))
        await t.rejects(auditing, { message: /1 of the orderers/ });
      else t.match(await auditing, { head: { height: 6 }, oldest: 0 });
    }
  }
  const pruned = await audit(t, [whole, short, short], ({ ports }) => (ports[0]!.main.oldest = 4));
  t.match(pruned, { head: { height: 2 }, oldest: 0 });
});

t.test(
  'verify chain: follows neither abandoned blocks nor the restart of one orderer',
  async (t) => {
    const restarted = short.fork().restart();
    t.match(await audit(t, [whole, restarted, restarted]), { head: { height: 3 } });
    t.match(await audit(t, [restarted, short, short]), { head: { height: 2 } });
    await t.rejects(audit(t, [restarted, short]), {
      message: /^Verification failed: 1 of/,
    });
  },
);

t.test('verify chain: continues at other orderers, and names the faulty one', async (t) => {
  const warnings = t.capture(console, 'error');
  const damage = ({ ports }: Mock) =>
    (ports[0]!.main.blocks = async (from) =>
      from === 1 ? [whole.blocks[1]!, toUtf8('garbage')] : []);
  t.match(await audit(t, [whole, whole, whole, whole, whole], damage), { head: { height: 6 } });
  t.match(warnings.args(), [[/invalid block.*7001: block 2 is not/]]);
  t.match(await audit(t, [whole], damage), /7001: block 2 is not/);
});

t.test('errors: a rejection by one of four orderers is not reported as a fact', async (t) => {
  const denial = new ProblemError({
    status: 404,
    code: 'no-such-block',
    detail: 'No.',
  } as ProblemJson);
  const down = new TypeError('fetch failed');
  t.match(requestFailure(new AggregateError([denial, down, down, down])), {
    kind: 'unreachable',
    message: /^Too few orderers confirm/,
  });
  t.match(requestFailure(new AggregateError([denial, denial, down, down])), { kind: 'failed' });
});

t.test('verify evidence: an invalid item hides no valid one', async (t) => {
  const { signers, genesisBlock } = new TestCluster(4);
  const home = await makeTempFolder(t);
  writeFileSync(join(home, 'genesis.block'), genesisBlock);
  const { hash } = readGenesis(nodeCrypto, genesisBlock);
  const sign = (content: string) => {
    const signed = concat([toUtf8('verbatim/new-view/1'), hash, toUtf8(`view${content}`)]);
    return { signed, signature: signers[2]!.sign(signed) };
  };
  const items = [1, 3].map((id) => makeEvidence(id, 'new-view', [sign('a'), sign('b')], 0));
  t.match(await verbatim(['verify', 'evidence'], { VERBATIM_HOME: home }, JSON.stringify(items)), {
    code: 6,
    stdout: /^consenter 3 signed/,
    stderr: /invalid signature/,
  });
});

t.test('tail: one orderer does not hide the newest blocks', async (t) => {
  const [behind, ahead] = [await startTestApi(t), await startTestApi(t)];
  ahead.port.main.extend(new Writer().envelope('a'));
  const urls = [behind, ahead, await startTestApi(t, ahead.port)].map(({ url }) => url);
  const environment = { VERBATIM_HOME: await makeTempFolder(t), VERBATIM_API: urls.join() };
  t.match(await verbatim(['tail', '-n', '1', '--json'], environment), { stdout: /"number":"1"/ });
});

t.test('block 0: the one orderer that lets a writer read does not choose it', async (t) => {
  const { urls, lie } = await mockOrderers(t, [new TwinChain(), whole, whole, whole]);
  for (const id of [2, 3, 4]) lie(id, /./, () => problemResponse(401, 'no-credentials'));
  process.env['VERBATIM_API'] = urls.join();
  await t.rejects(findRoot(urls));
  await t.rejects((await openClient()).header(0), 'nothing is read unverified');
  await t.resolves(openSubmittingClient());
  writeFileSync(join(process.env['VERBATIM_HOME']!, 'genesis.block'), whole.genesis);
  await t.resolves(openClient(), 'nor does it keep the writer from submitting');
});

t.test('config: an old one in which all were trusted makes no liar trusted', async (t) => {
  const old = new TwinChain({ hardened: true, faultModel: 'crash' });
  const chain = old.fork().reconfigure({ settings: { faultModel: 'byzantine' } });
  const { urls, handlers } = await mockOrderers(t, [old, chain, chain, chain]);
  t.match(await fetchConfig(urls.slice(0, 1)), { block: 1 });
  for (const url of urls.slice(1)) handlers.delete(url);
  t.notOk(isOrdering(observe(await fetchNetworkStatus(urls))));
});

t.test('block 0: the one orderer with a fast link does not choose it', async (t) => {
  const { urls, handlers } = await mockOrderers(t, [new TwinChain(), whole, whole]);
  for (const url of urls.slice(1)) {
    const answer = handlers.get(url)!;
    handlers.set(url, async (path, init) => {
      if (path === '/v1/chain') await sleep(requestTimeoutMs + 100);
      init.signal?.throwIfAborted();
      return answer(path, init);
    });
  }
  t.same((await findRoot(urls)).hash, whole.config.hash);
});

t.test('block 0: a chain restart waits for busy orderers', async (t) => {
  const { urls, handlers } = await mockOrderers(t, [whole, whole, whole]);
  for (const [url, answer] of handlers) {
    handlers.set(url, async (path, init) => {
      await sleep(requestTimeoutMs + 100);
      init.signal?.throwIfAborted();
      return answer(path, init);
    });
  }
  const home = process.env['VERBATIM_HOME']!;
  const adminKey = join(home, 'key.pem');
  const { privateKey } = generateKeyPairSync('ed25519');
  writeFileSync(adminKey, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  writeFileSync(join(home, 'genesis.block'), whole.genesis);
  const exclusions = { lost: [], acceptedLosses: [], isDryRun: true };
  const administration = { home, adminKey, urls, local: undefined };
  const { surveyor } = await openChannelRestart(administration, undefined, exclusions);
  t.same(surveyor.options.root.hash, whole.config.hash);
});

/** Submits one line without block 0 and the right to read. Orderer 1 gives the first answer, and the others the second. */
async function submitBlindly(t: Test, ...answers: readonly [lie: Answer, truth: Answer]) {
  const { urls, lie } = await mockOrderers(t, [short, short, short, short]);
  process.env['VERBATIM_API'] = urls.join();
  const envelope = new Writer().envelope('a');
  for (const id of [1, 2, 3, 4]) {
    lie(id, /./, () => problemResponse(401, 'no-credentials'));
    lie(id, /transactions/, () => answers[Math.min(1, id - 1)]!(transactionIdOf(envelope)));
  }
  const input = { data: Uint8Array.of(1), name: 'log', fileIndex: 0, line: 1 };
  const settings = { wait: 'certified', timeout: 1, lines: true, idempotencyKey: 'log' } as const;
  const results = submitInputs(await openSubmittingClient(), [input], () => envelope, settings);
  return (await results.next()).value[1];
}

type Answer = (id: string) => Response;

t.test('submit: without block 0, one orderer invents no place', async (t) => {
  const placeIn =
    (number: string): Answer =>
    (id) =>
      Response.json({ id, status: 'certified', block: { number, index: 0 } });
  t.match(await submitBlindly(t, placeIn('77'), placeIn('2')), { block: { number: '2' } });
});

t.test('submit: one orderer adds no block to a true rejection', async (t) => {
  const rejectWith =
    (more: object): Answer =>
    (id) =>
      Response.json(
        { status: 403, code: 'not-a-writer', detail: '', id, ...more },
        { status: 403 },
      );
  const result = await submitBlindly(
    t,
    rejectWith({ block: {}, outcome: 'unknown' }),
    rejectWith({}),
  );
  t.match(result, { status: 403, problem: { code: 'not-a-writer' } });
  t.notOk(result.block ?? result.problem.outcome);
});
