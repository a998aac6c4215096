/** The members of a simulated consortium, who run the commands of a restart. All are named by the index of their orderer. */
import { toHex } from '../../../base/text.ts';
import { signRestart } from '../../../cli/consortium/restart-member.ts';
import { completeBlock } from '../../../cli/consortium/restart-parts.ts';
import {
  type Survivor,
  storeBlock,
  surveyChannels,
} from '../../../cli/consortium/restart-survivor.ts';
import {
  draftRestart,
  type RestartTerms,
  readRestart,
} from '../../../cli/consortium/restart-terms.ts';
import { takeTurn } from '../../../cli/consortium/restart-turn.ts';
import { rootOf } from '../../../client/light/configs.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { agreedPartOf } from '../../../ledger/consortium/agreed-part.ts';
import type { Card } from '../../../ledger/consortium/card.ts';
import { Contact } from '../../../orderer/restart/operator/contact.ts';
import type { ChannelSurvey } from '../../../orderer/restart/operator/survey-types.ts';
import { consortiumProfile } from '../../simulation/consortium/simulated-consortium.ts';
import { startChannel } from '../../simulation/restart-scenario.ts';
import { SimulatedStorage } from '../../simulation/simulated-storage.ts';
import { cardOf } from '../../support/consortium-parties.ts';

function createRecord() {
  let block: Uint8Array | undefined;
  const remember = async (next?: Uint8Array) => {
    block = next;
  };
  const find = (tip: string) =>
    block && toHex(parseBlock(block)!.header.previousHash) === tip ? block : undefined;
  return { file: 'the record', read: () => block, find, remember, forget: () => remember() };
}

function createNotes() {
  let text = '';
  const write = async (next: string) => {
    text = next;
  };
  return { read: () => text, write, forget: () => write('') };
}

export async function startMembers(n = 4) {
  const channel = await startChannel('byzantine', { ...consortiumProfile(), n, spares: 0 });
  const { scenario, administrator: lines } = channel;
  const { cluster, orderers } = scenario;
  const { keys, checker } = cluster;
  const { parties, checker: takeovers } = cluster.consortium!;
  const root = rootOf(keys, cluster.genesisBlock);
  const [stated, signed] = [parties.map(createRecord), parties.map(createRecord)];
  const notes = parties.map(createNotes);
  const printed: string[] = [];
  let proposals = 0;

  const survivorOf = (index: number, flags: Partial<Survivor> = {}): Survivor => ({
    ...lines.machine,
    ...{ own: index + 1, without: [], acceptedLosses: [] },
    contactsIn: ({ consenters }, except) => [
      new Contact(lines.lineTo(index), lines.machine, [parties[index]!.orderer]),
      ...consenters
        .filter(({ id }) => id !== index + 1 && !except.includes(id))
        .map(({ id }) => new Contact(lines.lineTo(id - 1, true), lines.machine, [])),
    ],
    signerIn: () => parties[index]!.orderer,
    recordOf: () => stated[index]!,
    lossNotesOf: () => notes[index]!,
    print: (text) => void printed.push(text),
    confirm: async () => true,
    ...flags,
  });

  function draft(survey: ChannelSurvey, cards: readonly Card[] = []) {
    const { config } = survey;
    const proposal = draftRestart([config], [survey], cards, 1e9 + proposals++);
    return readRestart(keys, proposal, [{ root, config, shown: config }]);
  }

  async function propose(index: number, cards: readonly Card[] = [], flags?: Partial<Survivor>) {
    for (const { id, isRunning } of orderers) if (isRunning) await scenario.startAndWait(id);
    await scenario.advance(300);
    const surveying = surveyChannels(survivorOf(index, flags), root, () => root, cards);
    return draft((await lines.during(surveying)).stopped[0]!, cards);
  }

  async function turn(file: RestartTerms, index: number, flags?: Partial<Survivor>) {
    const result = await lines.during(takeTurn(file, survivorOf(index, flags)));
    if (typeof result === 'string') throw new Error(result);
    return result;
  }

  /** Passes the file among these members until it is ready. */
  async function goRound(
    file: RestartTerms,
    indexes: readonly number[],
    flags?: Partial<Survivor>,
  ) {
    let result = { terms: file, awaited: [0] };
    for (let count = 0; result.awaited.length > 0; count++) {
      if (count === 6 * indexes.length) throw new Error(`the file waits for ${result.awaited}`);
      result = await turn(result.terms, indexes[count % indexes.length]!, flags);
    }
    return result.terms;
  }

  async function approve(file: RestartTerms, indexes: readonly number[], without: number[] = []) {
    for (const index of indexes) {
      const { publicKeyPem, sign } = parties[index]!.member;
      file = await signRestart(file, {
        signer: { publicKeyPem, sign: async (bytes) => sign(bytes) },
        without,
        clock: lines.machine.clock,
        recordOf: () => signed[index]!,
        confirm: async (texts) => void printed.push(...texts),
      });
    }
    return file;
  }

  /** The checker allows only the agreed part of block 0, and the keys that members have made. */
  async function apply(file: RestartTerms, indexes: readonly number[]) {
    const config = completeBlock(file, file.stopped[0]!);
    checker.onRestartBlock(config.bytes);
    const checked = cluster.checkedConfigOf(config.consenters, config.settings);
    checker.onConfigUpdateSubmitted(parseBlock(config.bytes)!.data[0]!, checked);
    takeovers.onDecision(config.consortium!.revision, agreedPartOf(root));
    for (const index of indexes)
      await lines.during(storeBlock(file.stopped[0]!, config, survivorOf(index)));
    await scenario.advance(500);
  }

  const cardFor = (index: number, key: string) =>
    cardOf(keys, { ...parties[index]!, orderer: keys.signer(key) });

  /** Returns the card of the new machine, which `join` starts. */
  function lose(index: number): Card {
    const [orderer, card] = [orderers[index]!, cardFor(index, `new orderer ${index}`)];
    orderer.kill();
    orderer.storage = new SimulatedStorage(cluster, orderer);
    const signerOf = keys.signerOf.bind(keys);
    keys.signerOf = (pem) =>
      pem === parties[index]!.orderer.publicKeyPem ? undefined : signerOf(pem);
    takeovers.onOwnKey(index + 1, card.ordererKey);
    return card;
  }

  /** Fails unless the network then orders, and all ledgers have each answered transaction. */
  async function join(): Promise<void> {
    for (const { id } of orderers) await scenario.startAndWait(id);
    await scenario.waitUntil('all are consenters', () =>
      orderers.every(({ epochs }) => epochs!.self >= 0),
    );
    await scenario.recover();
  }

  const survey = () => lines.during(lines.open().surveyor.survey());
  const commands = { draft, propose, turn, goRound, approve, apply, join };
  return { ...channel, ...commands, parties, stated, printed, survivorOf, survey, cardFor, lose };
}
