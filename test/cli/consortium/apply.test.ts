/** `apply` against orderers that lie, and a member that moves the config on. */
import t, { type Test } from 'tap';
import type { MemberJson } from '../../../api/formats/json-types.ts';
import { toHex } from '../../../base/text.ts';
import { applyProposal } from '../../../cli/consortium/apply.ts';
import { addSeat, replaceSeat } from '../../../cli/consortium/changes.ts';
import { draftChange } from '../../../cli/consortium/draft.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../../ledger/envelope.ts';
import { mockOrderers, problemResponse } from '../../client/mock-orderers.ts';
import { approved, ProposedChain, parties } from './proposed-chain.ts';

const certified = (envelope: Uint8Array): Response =>
  Response.json({ id: toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)), status: 'certified' });

/** `onSubmit` may answer in place of the orderer with that number. */
async function serve(
  t: Test,
  chain: ProposedChain,
  onSubmit?: (id: number, envelope: Uint8Array) => Response | undefined,
) {
  const mock = await mockOrderers(t, Array(4).fill(chain));
  for (const [index, url] of mock.urls.entries()) {
    const { main } = mock.ports[index]!;
    const [read, state] = [mock.handlers.get(url)!, main.chain];
    main.chain = () => ({ ...state(), lastConfigBlock: chain.config.block });
    mock.handlers.set(url, async (path, init) => {
      if (path.includes('/installation')) return problemResponse(403, 'not-an-operator');
      if (init.method !== 'POST') return read(path, init);
      const envelope = init.body as Uint8Array;
      return (
        onSubmit?.(index + 1, envelope) ??
        (chain.submit(envelope) ? certified(envelope) : problemResponse(409, 'config-outdated'))
      );
    });
  }
  const { members } = await mock.ports[0]!.main.cluster();
  /** From now on, all orderers report this about each other. */
  const report = (changes: Readonly<Record<number, Partial<MemberJson>>>) => {
    for (const { main } of mock.ports)
      main.clusterOverrides = {
        ...main.clusterOverrides,
        members: members.map((member) => ({ ...member, ...changes[member.id] })),
      };
  };
  return { ...mock, report };
}

t.test(
  'apply: believes neither the success nor the rejection that one orderer reports',
  async (t) => {
    for (const lie of [certified, () => problemResponse(400, 'config-invalid')]) {
      const chain = new ProposedChain();
      const { urls } = await serve(t, chain, (id, envelope) =>
        id === 1 ? lie(envelope) : undefined,
      );
      await applyProposal(approved(chain.proposeWindow(512)), urls);
      t.equal(chain.config.settings.window, 512);
    }
  },
);

t.test('apply: outlasts new epochs, can be repeated, and knows what is outdated', async (t) => {
  const chain = new ProposedChain();
  const { urls } = await serve(t, chain, () => void (chain.blocks.length < 7 && chain.moveOn()));
  const [first, second] = [chain.proposeWindow(512), chain.proposeWindow(1024)];
  await t.rejects(applyProposal(approved(first, parties.slice(0, 2)), urls), /1 of gamma, delta/);
  await applyProposal(approved(first), urls);
  await t.rejects(applyProposal(approved(second), urls), /outdated.*Make it again/);
  chain.apply(approved(chain.proposeWindow(128)));
  await applyProposal(approved(first), urls);
  t.match(chain.config, { block: 8, settings: { window: 128 } });
});

t.test('apply: reports what a quorum rejects, and leaves a running quorum', async (t) => {
  const chain = new ProposedChain();
  const { urls, handlers, report } = await serve(t, chain, () =>
    problemResponse(400, 'config-invalid'),
  );
  await t.rejects(applyProposal(approved(chain.proposeWindow(512)), urls), /config-invalid/);
  handlers.delete(urls[3]!);
  report({ 4: { connected: false } });
  const addition = draftChange([chain.config], addSeat([chain.config], parties[4]!.card));
  await t.rejects(
    applyProposal(approved(addition, parties), urls),
    /3 of 5 .*Start 4 .*consortium join/,
  );
});

t.test('apply: counts only orderers that vote, and names the remedy of a consortium', async (t) => {
  const chain = new ProposedChain();
  const { urls, report } = await serve(t, chain);
  // Orderer 4 answers at its API, and the others do not reach its transport port.
  report({ 4: { connected: false } });
  const replacement = draftChange(
    [chain.config],
    replaceSeat([chain.config], 'gamma', parties[4]!.card),
  );
  await t.rejects(applyProposal(approved(replacement, parties), urls), {
    message: /2 of 4 .*Orderer 4 runs, but .*transport port.*consortium join/,
  });
  report({ 3: { role: 'recovering' }, 4: { role: 'recovering' } });
  await t.rejects(applyProposal(approved(chain.proposeWindow(512)), urls), {
    message: /chain restart: `verbatim consortium propose restart`/,
  });
  t.equal(chain.config.block, 0);
});
