/** The workflows for a hosted CI. Only the host can run them. */
import t from 'tap';
import { parse } from 'yaml';
import { readProjectFile, run, skipReason } from '../support/programs.ts';

type Job = { readonly permissions?: unknown; readonly steps: readonly { readonly run?: string }[] };

const commandsOf = {
  '.github/workflows/ci.yaml': ['.ci/run'],
  '.github/workflows/release.yaml': ['.ci/run all', 'npm run release'],
};

t.test('workflows: they pass actionlint', { skip: skipReason('actionlint') }, async (t) => {
  t.strictSame(await run(['actionlint']), { code: 0, stdout: '', stderr: '' });
});

t.test('workflows: they run the commands of the project, and may only read it', async (t) => {
  for (const [path, expected] of Object.entries(commandsOf)) {
    const workflow = parse(readProjectFile(path));
    const jobs = Object.values<Job>(workflow.jobs);
    t.strictSame(workflow.permissions, { contents: 'read' });
    t.notOk(jobs.some(({ permissions }) => permissions));
    const commands = jobs.flatMap(({ steps }) => steps.flatMap(({ run }) => run ?? []));
    t.strictSame(commands.slice(-expected.length), expected);
  }
});
