/** `verbatim status`: a row for each orderer, one diagnosis, and one next step. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Option } from 'commander';
import { exitCodes, Failure } from '../../base/failure.ts';
import { ordererUrls, withChainOptions } from '../client/connection.ts';
import { findExpiredCertificate } from '../client/expired-certificates.ts';
import { formatFinding, isOrdering } from '../status/diagnosis.ts';
import { describeGovernance, printHistory } from '../status/governance.ts';
import { fetchNetworkStatus } from '../status/orderer-states.ts';
import { renewCertificate } from '../status/remedies.ts';
import { describeStatus, observe } from '../status/report.ts';
import { statusRows } from '../status/table.ts';
import {
  defineCommand,
  describeFaultModel,
  exampleHelp,
  printJson,
  printTable,
} from '../terminal/output.ts';

/** For the case that no orderer responds. */
async function explainExpiry(urls: readonly string[], error: unknown): Promise<never> {
  const expiry = (await Promise.all(urls.map(findExpiredCertificate))).find(Boolean);
  if (expiry === undefined) throw error;
  const finding = { text: `No orderer can be asked: ${expiry}.`, step: renewCertificate };
  throw new Failure('unreachable', formatFinding(finding).join('\n'));
}

const status = defineCommand(
  'status',
  'show the state of each orderer, say what is wrong, and name the next step',
)
  .option('-w, --watch', 'repeat every second')
  .addOption(
    new Option(
      '--history',
      'instead, list all changes of the config, and who approved each',
    ).conflicts('watch'),
  )
  .option('--json', 'print JSON')
  .addHelpText(
    'after',
    `\nEach row is what that orderer says of itself. The exit code is 1 unless more orderers are ready than may lie.\n${exampleHelp('verbatim status --watch')}`,
  )
  .action(async ({ watch, json, history }) => {
    if (history) return printHistory(ordererUrls(), json === true);
    do {
      const urls = ordererUrls();
      const found = await fetchNetworkStatus(urls).catch((error) => explainExpiry(urls, error));
      const { states, config, survey } = found;
      const diagnosis = json ? [] : await describeStatus(found);
      if (watch && process.stdout.isTTY) console.clear();
      if (json) printJson(states);
      else {
        printTable(statusRows(states, config));
        const model = config ? [describeFaultModel(config.faultModel)] : [];
        const governance = survey ? describeGovernance(survey.config) : [];
        // The diagnosis comes last, where a long list of changes cannot push it off the screen.
        console.log(['', ...model, ...governance, '', ...diagnosis].join('\n'));
      }
      if (!watch && !isOrdering(observe(found))) process.exitCode = exitCodes.failed;
      if (watch) await sleep(1_000);
    } while (watch);
  });

export const commands = [withChainOptions(status)];
