/** `npm run sizes`: prints the size of each project beside its ceiling. */
import { ceilings, measureProjects } from './code-size.ts';

const sizes = [...measureProjects()];
const sum = sizes.reduce((total, [, size]) => total + size, 0);
console.table({
  ...Object.fromEntries(
    sizes.map(([name, size]) => [name, { size, ceiling: ceilings.projects[name] }]),
  ),
  'all, against version 0.5.0': { size: sum, ceiling: ceilings.sumOfRelease },
});
