import t from 'tap';
import { sourceProjects } from '../support/projects.ts';
import { ceilings, codeFiles, measureProjects, sizeOf } from './code-size.ts';

t.test('ceilings: no project is larger than projects/ceilings.json allows', async (t) => {
  const sizes = measureProjects();
  t.strictSame([...sizes.keys()].sort(), Object.keys(ceilings.projects).sort());
  for (const [name, size] of sizes)
    t.ok(
      size <= ceilings.projects[name]!,
      `${name} has ${size} characters, and may have ${ceilings.projects[name]}. Simplify it, or raise its ceiling in a commit that gives the reason.`,
    );
});

t.test('ceilings: each file with code counts for exactly one project', async (t) => {
  t.ok(codeFiles.length > 0);
  t.strictSame(
    codeFiles.filter((path) => sourceProjects.filter(({ has }) => has(path)).length !== 1),
    [],
  );
});

t.test('ceilings: comments and white space are free, and code in their shape is not', async (t) => {
  t.equal(sizeOf('a.ts', "/** It's a. */\nlet a = 1; // one\n"), 'leta=1;'.length);
  t.equal(sizeOf('a.sh', '# one\n  # two\necho $#\n'), 'echo$#'.length);
  for (const code of ["f('http://a');", "f('a/*',b,'*/');", 'f(`//`);', 'f(/[/*]\\//,b,/c*/);'])
    t.equal(sizeOf('a.ts', code), code.length, code);
});
