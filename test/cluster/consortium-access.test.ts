/** Real orderers that share no token and no CA, and find each other at the addresses in the chain. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { createOwnClients } from '../../cli/network/clients.ts';
import { Client } from '../../client/client.ts';
import { createKeyFetch, createKeyIdentity } from '../../client/transport/key-connection.ts';
import { RemoteChain } from '../../client/transport/remote-chain.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { agreedPartOf, withCard, withoutSeat } from '../../ledger/consortium/agreed-part.ts';
import { foundingBlock } from '../../ledger/consortium/founding.ts';
import { memberUpdate } from '../../ledger/consortium/member-update.ts';
import {
  changeOf,
  encodeTerms,
  foundingOf,
  ownChangeOf,
  type Terms,
} from '../../ledger/consortium/terms.ts';
import { nodeCrypto as crypto, generateSigner } from '../../ledger/crypto/node.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import {
  formatIntroduction,
  introductionFile,
  packProposal,
  type ShownProposal,
} from '../../orderer/files/introduction.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { createIncarnation } from '../../orderer/recovery/incarnation.ts';
import { commandLine, verbatim } from '../networks/command-line.ts';
import { agreedAmong, approvalsOf, cardOf, termsOf } from '../support/consortium-parties.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { loopbackAddress } from '../support/test-addresses.ts';

const root = await makeTempFolder(t);
const newAddresses = () => ({ api: `http://${loopbackAddress()}`, transport: loopbackAddress() });

function createParty(
  id: number,
  member = generateSigner('ed25519').signer,
  addresses = newAddresses(),
) {
  const { signer: orderer, privateKeyPem: key } = generateSigner('ed25519');
  const [name, home] = [`member${id}`, join(root, `${id}`)];
  const card = cardOf(crypto, { name, member, orderer }, { addresses });
  return { id, member, key, card, home, folder: join(home, `orderer${id}`), url: addresses.api };
}
type Party = ReturnType<typeof createParty>;

const parties = [1, 2, 3, 4].map((id) => createParty(id));
const founding = foundingOf(
  'main',
  agreedAmong(
    parties.map(({ card }) => card),
    { writers: 'listed' },
  ),
);
const genesis = foundingBlock(crypto, termsOf(crypto, [founding]));
let { config } = readGenesis(crypto, genesis);
const running = new Map<number, ChildProcess>();

async function start({ id, key, card, home, folder, url }: Party, proposal?: ShownProposal) {
  if (mkdirSync(folder, { recursive: true })) {
    const disk = diskFolder(folder);
    await createIncarnation(disk);
    await createStore(disk);
    await createJournal({
      folder: disk.folder('journal'),
      orderer: id,
      genesis: readGenesis(crypto, genesis).hash,
    });
  }
  await createOwnClients(home, { hasOrderersToken: false });
  const api = { access: 'clients', listen: new URL(url).host };
  // Nothing listens at this address, so only that in the chain leads to orderer 4.
  const outdated = { 4: loopbackAddress() };
  const transport = { provider: 'tcp', addresses: { ...outdated, [id]: card.addresses.transport } };
  const urls = Object.fromEntries(parties.map((each) => [each.id, each.url]));
  writeFileSync(join(home, 'genesis.block'), genesis);
  writeFileSync(join(folder, 'key.pem'), key, { mode: 0o600 });
  writeFileSync(
    join(folder, 'orderer.json'),
    JSON.stringify({ id, api, transport, workers: Number(id === 1) }),
  );
  writeFileSync(introductionFile(folder), formatIntroduction({ urls, proposal }));
  running.set(
    id,
    spawn(process.execPath, [commandLine, 'start', '--home', folder], { stdio: 'ignore' }),
  );
}

async function stop(id: number): Promise<void> {
  if (running.get(id)!.kill()) await once(running.get(id)!, 'exit');
}
t.teardown(() => Promise.all([...running.keys()].map(stop)));

const fetchAs = ({ key }: Party, shown?: ShownProposal) =>
  createKeyFetch({ identity: createKeyIdentity(key, shown && packProposal(shown)) });
const statusOf = async (party: Party, shown?: ShownProposal): Promise<number> =>
  (await fetchAs(party, shown)(`${parties[0]!.url}/v1/chain`, {})).status;

async function until(isDone: () => Promise<boolean>): Promise<void> {
  while (!(await isDone().catch(() => false))) await sleep(100);
}
const ready = ({ url }: Party) => until(async () => (await fetch(`${url}/readyz`)).ok);
const chainOf = ({ url }: Party) => new RemoteChain(url, 'main', fetchAs(parties[0]!));
const caughtUp = (party: Party) =>
  until(async () => (await chainOf(party).height(config.block)) > config.block);

async function apply(terms: Terms, sender = parties[0]!, shown?: ShownProposal): Promise<void> {
  const options = { timestampMs: Date.now(), nonce: randomBytes(24) };
  const [{ url }, fetch] = [parties[0]!, fetchAs(sender, shown)];
  const update = memberUpdate(crypto, config, terms, approvalsOf(terms, parties), options);
  const client = new Client({ orderers: [url], fetch });
  await client.submit(update);
  const chain = new RemoteChain(url, 'main', fetch);
  await until(async () => Number((await client.chain()).lastConfigBlock) > config.block);
  config = channelConfig(crypto, (await chain.blocks(config.block + 1, 1, 1 << 20))[0]!);
}

t.test(
  'consortium: orderers find each other in the chain, and a member reads all by its key',
  async (t) => {
    await Promise.all(parties.map((party) => start(party).then(() => ready(party))));
    const status = await verbatim(['status'], { VERBATIM_HOME: parties[1]!.home });
    t.match(status, { code: 0, stdout: /(^\d .* ready\n){4}/m });
    t.notMatch(status.stdout + status.stderr, /different clients|not confirmed/);
  },
);

t.test(
  'consortium: an orderer that has missed all changes of keys, also its own, catches up elsewhere',
  async (t) => {
    await stop(4);
    const former = parties[1]!;
    for (const { id, member, card, folder } of [...parties].reverse()) {
      const next = createParty(id, member, id === 4 ? newAddresses() : card.addresses);
      writeFileSync(join(folder, 'key.pem.next'), next.key, { mode: 0o600 });
      await apply(
        termsOf(crypto, [ownChangeOf(config, next.card)]),
        id === 1 ? parties[1] : parties[0],
      );
      parties[id - 1] = next;
    }
    await start(parties[3]!);
    await caughtUp(parties[3]!);
    await ready(parties[3]!);
    t.strictSame([await statusOf(former), await statusOf(parties[1]!)], [401, 200]);
  },
);

t.test(
  'consortium: a newcomer reads with its approved proposal, and not after its removal',
  async (t) => {
    const fifth = createParty(5);
    parties.push(fifth);
    const terms = termsOf(crypto, [
      changeOf(config, withCard(agreedPartOf(config), 5, fifth.card, true)),
    ]);
    const proposal = { terms: encodeTerms(terms), approvals: approvalsOf(terms, parties) };
    t.equal(await statusOf(fifth), 401);
    t.equal(await statusOf(fifth, { ...proposal, approvals: proposal.approvals.slice(2) }), 401);
    t.equal(await statusOf(createParty(5), proposal), 401);
    await start(fifth, proposal);
    await caughtUp(fifth);
    await apply(terms, fifth, proposal);
    await caughtUp(fifth);
    await ready(fifth);
    await apply(termsOf(crypto, [changeOf(config, withoutSeat(agreedPartOf(config), 5))]));
    t.equal(await statusOf(fifth, proposal), 401);
  },
);
