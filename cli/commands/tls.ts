/** `verbatim network tls`: how clients connect to the orderers. */
import { Command } from 'commander';
import { Failure } from '../../base/failure.ts';
import { setTls } from '../network/access-and-tls.ts';
import { apiUrl, networkHome, openNetwork } from '../network/home.ts';
import { exampleHelp } from '../terminal/output.ts';

export const tlsCommand = new Command('tls')
  .description('turn TLS on or off for the API and the metrics of a stopped network')
  .option(
    '--certificate <file>',
    'certificate of the orderers, followed by those of intermediate CAs',
  )
  .option('--key <file>', 'its private key')
  .option('--ca <file>', 'certificate of its CA, unless that is a public one')
  .option('--client-ca <file>', 'CA of client certificates, for mutual TLS')
  .option('--off', 'turn TLS off')
  .addHelpText(
    'after',
    `\nFor a network on several machines, --certificate, --key and --client-ca are paths on those machines.\n${exampleHelp('verbatim network tls --certificate orderer.crt --key orderer.key --ca ca.crt')}`,
  )
  .action(async ({ off, ...flags }) => {
    const { certificate, key } = flags;
    const isComplete = certificate !== undefined && key !== undefined;
    if (off ? Object.keys(flags).length > 0 : !isComplete)
      throw new Failure('usage', 'Name --certificate and --key, or only --off.');
    const { home } = openNetwork(networkHome());
    await setTls(openNetwork(home), isComplete ? { ...flags, certificate, key } : undefined);
    const network = openNetwork(home);
    const next =
      network.hosts === undefined
        ? 'Start the network with `verbatim network up`.'
        : `Orderers on other machines are not changed: each needs the new tls and api.endpoints in its orderer.json${flags.ca === undefined ? '' : ', ca.pem beside genesis.block'}, and a restart. The commands of this machine reach only orderers with that setting.`;
    console.log(
      `TLS is ${off ? 'off' : 'on'}, such as at ${apiUrl(network, network.orderers[0]!)}. ${next}`,
    );
  });
