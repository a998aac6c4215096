/**
 * Kills each command of a table at its steps, and repeats it. The result must be that of one whole run, without litter.
 * The tables are spread over the files `cluster/killed-commands*`, because they take too long for one.
 */
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { repeatUntilUnkilled } from '../networks/interruptions.ts';
import { describeFiles, findLitter, listNames } from './files.ts';
import { createSite, type Row, type Site, type Table } from './site.ts';

async function killAndRepeat(
  t: Test,
  site: Site,
  { line, variables, stride = 1, stopsAt, refusal }: Row,
) {
  const last = await repeatUntilUnkilled(
    join(site.outer, 'steps'),
    async (environment) =>
      stopsAt === undefined
        ? site.run(line, { ...variables, ...environment })
        : (await site.start(line, stopsAt, environment)).stop('SIGINT'),
    { VERBATIM_TEST_STRIDE: String(stride) },
  );
  const { code, stdout, stderr, kills, steps } = last;
  t.ok(kills > 0, `it was killed ${kills} times`);
  t.ok(code === 0 || refusal?.test(stderr), 'it finishes', { stdout, stderr, steps });
  t.strictSame(findLitter(site.folder), []);
  return last;
}

/** Runs the command once, describes the result, and puts the files back. */
async function describeWholeRun(site: Site, { line, variables }: Row): Promise<string[]> {
  const copy = join(site.outer, 'copy');
  execFileSync('cp', ['-a', site.folder, copy]);
  const { code, stderr } = await site.run(line, variables);
  if (code !== 0) throw new Error(`one whole run ended with ${code}: ${stderr}`);
  const files = await describeFiles(site.folder);
  rmSync(site.folder, { recursive: true });
  renameSync(copy, site.folder);
  return files;
}

const subtract = (names: readonly string[], others: readonly string[]): string[] =>
  names.filter((name) => !others.includes(name));

const listChanges = (before: readonly string[], after: readonly string[]): string[] => [
  ...subtract(after, before).map((name) => `+${name}`),
  ...subtract(before, after).map((name) => `-${name}`),
];

export async function runTable(t: Test, { hasRunningOrderers, rows }: Table): Promise<void> {
  const site = await createSite(t);
  if (hasRunningOrderers)
    t.teardown(() =>
      Promise.all(['network down', 'fabric network down'].map((line) => site.run(line))),
    );
  for (const row of rows) {
    await t.test(row.line, async (t) => {
      await row.prepare?.(site);
      const before = hasRunningOrderers ? listNames(site.home) : await describeWholeRun(site, row);
      const last = await killAndRepeat(t, site, row);
      const after = hasRunningOrderers ? listNames(site.home) : await describeFiles(site.folder);
      t.strictSame(listChanges(before, after).sort(), (row.changes ?? []).toSorted());
      await row.check?.(t, site, last);
    });
  }
}
