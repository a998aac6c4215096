/** `verbatim consortium card`, `join`, `rekey`, `move` and `stop`: the orderer on the server of one party. */
import { Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { describeKey } from '../../ledger/consortium/describe-change.ts';
import { addressesAt, holdsKeyOf, provideCard, requireServerHome } from '../consortium/install.ts';
import { type JoinFlags, joinNetwork } from '../consortium/join.ts';
import { type OwnChange, proposeOwnChange } from '../consortium/own-change.ts';
import { formatProposal, readProposal } from '../consortium/proposal-file.ts';
import { requireServicePossible, stopOrderer } from '../consortium/service.ts';
import { openSigner, type SignerFlags, signingCommand } from '../consortium/signer.ts';
import { requireFitMachine } from '../machine/addresses.ts';
import { listOrdererFolders } from '../machine/orderer-folder.ts';
import { withLock } from '../machine/processes.ts';
import { formatCard, readPublicKeyFile } from '../network/card-file.ts';
import { serverHome } from '../network/home.ts';
import {
  type CommandTexts,
  defineCommand,
  integerParser,
  parseCounterOption,
} from '../terminal/output.ts';
import { anchorOption } from './proposals.ts';

const hostOption = [
  '--host <host>',
  'name or IP address at which the other orderers reach this machine',
] as const;
const parsePort = integerParser(1, 65_000);
const apiPortOption = ['--api-port <port>', 'port of the API', parsePort] as const;
const transportPortOption = [
  '--transport-port <port>',
  'port for the other orderers',
  parsePort,
] as const;
const serviceOption = [
  '--service',
  'run it under systemd, as the user verbatim (default: as a process that ends with the machine)',
] as const;

/** Runs one command at a time in the home of this server. */
function onServer(work: (home: string) => Promise<string>): Promise<void> {
  const home = serverHome();
  requireServerHome(home);
  return withLock(`change ${home}`, async () => console.log((await work(home)).trimEnd()));
}

const card = defineCommand(
  'card',
  "make the key of this machine's orderer, and print its public card",
  'verbatim consortium card alpha --member member.pub --host a.example > alpha.card',
)
  .argument('<name>', 'name of the member: lowercase letters, digits and hyphens')
  .requiredOption(...hostOption)
  .option('--member <file>', "the member's public key; without it, the orderer is an owner's")
  .option(...apiPortOption, 8001)
  .option(...transportPortOption, 7001)
  .option('--no-tls', 'serve clients without TLS')
  .option(
    '--counter <entry>',
    "its trusted counter, in an owner's hybrid channel",
    parseCounterOption,
  )
  .option('--new-orderer', 'make a new key, for an orderer that replaces the one installed here')
  .action((name, { host, member, counter, newOrderer = false, ...ports }) =>
    onServer(async (home) => {
      const addresses = addressesAt(host, ports);
      await requireFitMachine('tcp');
      const { ordererKey, memberKey, bytes } = await provideCard(home, {
        name,
        addresses,
        counter,
        isNewOrderer: newOrderer,
        ...(member !== undefined && { memberKey: readPublicKeyFile(member), hasClient: true }),
      });
      console.error(`The orderer's key ${describeKey(ordererKey)} stays in ${home}.`);
      const installed = listOrdererFolders(home).find((each) => holdsKeyOf(each, ordererKey));
      if (installed)
        console.error(
          `It is the key of ${installed}, so the card is only for that orderer. To join another network, or after a removal, add --new-orderer.`,
        );
      if (memberKey) console.error(`The member's key is ${describeKey(memberKey)}.`);
      return formatCard(bytes);
    }),
  );

const join = defineCommand(
  'join',
  "start this machine's orderer; with an approved proposal, install it first, and put the proposal in force",
  'verbatim consortium join p --service',
)
  .argument('[files...]', 'copies of the approved proposal (default: start the installed orderer)')
  .option(...serviceOption)
  .addOption(new Option('--no-start', 'only write its files').conflicts('service'))
  .addOption(anchorOption())
  .option('--yes', "join an owner's network without asking")
  .action((files, flags) =>
    onServer((home) =>
      joinNetwork(home, files.length > 0 ? readProposal(files) : undefined, flags),
    ),
  );

const changingCommand = (...texts: CommandTexts) =>
  signingCommand(...texts).option(
    '--propose',
    'for a key that is offline: only print the proposal, for `approve` and then `join`',
  );

function changeOwnPart(flags: OwnChange & SignerFlags & JoinFlags & { readonly propose?: true }) {
  return onServer(async (home) => {
    await requireFitMachine('tcp');
    if (flags.propose) {
      const proposal = await proposeOwnChange(home, flags, undefined);
      if (proposal.kind !== 'listing') return formatProposal(proposal);
      throw new Failure(
        'rejected',
        'No proposal was made: all channels have this key and these addresses already. `verbatim consortium join` with the earlier proposal finishes that change.',
      );
    }
    if (flags.service) requireServicePossible(home);
    return joinNetwork(home, await proposeOwnChange(home, flags, openSigner(flags)), flags);
  });
}

const rekey = changingCommand(
  'rekey',
  "give this member's orderer a new key",
  'verbatim consortium rekey',
  'verbatim consortium rekey --propose > p',
).action((flags) => changeOwnPart({ ...flags, hasNewKey: true }));

const move = changingCommand(
  'move',
  "give a member's orderer other addresses, or replace it by one on this machine",
  'verbatim consortium move --host b2.example',
  'verbatim consortium move beta --host f.example --anchor main.anchor --service',
)
  .argument('[member]', 'name of the member, on a new machine')
  .requiredOption(...hostOption)
  .option(...apiPortOption)
  .option(...transportPortOption)
  .addOption(anchorOption())
  .option(...serviceOption)
  .action((name, flags) => changeOwnPart({ ...flags, name }));

const stop = defineCommand(
  'stop',
  "stop this machine's orderer until the next `verbatim consortium join`; its chain is kept",
  'verbatim consortium stop',
).action(() =>
  onServer(async (home) => {
    const [folder] = listOrdererFolders(home);
    if (folder === undefined) throw new Failure('failed', `There is no orderer in ${home}.`);
    await stopOrderer(folder);
    return `The orderer in ${folder} is stopped.`;
  }),
);

export const commands = [card, join, rekey, move, stop];
