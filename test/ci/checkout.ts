/** A git repository with files of this project, in which `.ci/run` and `npm run release` can be tried. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../support/sources.ts';

/** The files that git has or would add. */
export function listProjectFiles(): string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  return execFileSync('git', args, { cwd: root, encoding: 'utf8' })
    .split('\0')
    .filter((path) => path !== '' && existsSync(join(root, path)));
}

/** The runner is the real one. Its two parts print what the variables `SECOND` and `COUNTS` say. */
const smallParts = `first_parts=() main_lane=(first) side_lane=(second) last_parts=() usual_parts=(first)
part_first() { tests first printf "\${COUNTS:-1 passed, 0 failed}\\n"; }
part_second() { step second eval "\${SECOND:-true}"; }
`;

export type Checkout = ReturnType<typeof makeCheckout>;

export function makeCheckout(folder: string, files: readonly string[]) {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  };
  const run = (command: string, variables: Record<string, string> = {}) => {
    const env = { ...process.env, ...variables };
    return spawnSync('sh', ['-c', command], { cwd: folder, env, encoding: 'utf8' });
  };
  const commit = (): void => {
    const settings = '-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false';
    const { status, stderr } = run(`git add --all && git ${settings} commit --quiet -m test`);
    if (status !== 0) throw new Error(`git commit failed: ${stderr}`);
  };
  for (const path of files)
    cpSync(join(root, path), join(folder, path), { verbatimSymlinks: true });
  write('.ci/parts.sh', smallParts);
  write('.ci/set-up.sh', 'set_up() { :; }\n');
  run('git init --quiet');
  commit();
  return { folder, write, run, commit };
}
