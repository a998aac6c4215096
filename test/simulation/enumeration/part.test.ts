/** The machinery of the enumeration. `npm run mutants:search` shows what it finds. */
import t from 'tap';
import { wireKindsOf } from '../adversary/wire-codec.ts';
import { protocolOf } from '../fault-models.ts';
import { servedKinds } from '../public-chain.ts';
import { findFirstSteps } from './liar.ts';
import { unforgeableValuesOf } from './lie.ts';
import type { Plan } from './lie-space.ts';
import { type Family, Part } from './part.ts';
import { isVoid } from './recording.ts';

function firstPlans(part: Part, families: readonly Family[], length: number): Plan[] {
  const space = part.singles(families);
  return Array.from({ length }, (_, number) => space.at(number, 1));
}

async function traceOf(part: Part, plan: Plan): Promise<string> {
  const lines: string[] = [];
  await part.run(plan, (line) => lines.push(line));
  return lines.join('\n');
}

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  t.test(
    `enumeration: has well-formed lies for each kind of message in ${faultModel}`,
    async (t) => {
      const missing = new Set([...wireKindsOf(protocolOf(faultModel)), ...servedKinds]);
      for (const situation of ['pruned-by-all', 'broken-link', 'view-change']) {
        const part = await Part.open(`orderers/${faultModel}/${situation}`);
        for (const { lies, recording } of firstPlans(part, ['changes', 'additions'], 2000))
          for (const lie of lies)
            if (missing.has(lie.kind!) && !isVoid(lie, recording)) missing.delete(lie.kind!);
      }
      t.strictSame([...missing], [], 'add a situation in which these are sent');
    },
  );
}

for (const world of ['cores', 'orderers']) {
  t.test(`enumeration: tells each lie to ${world}, and repeats its run exactly`, async (t) => {
    const part = await Part.open(`${world}/hybrid/restart`);
    for (const plan of firstPlans(part, ['slowdowns', 'changes', 'additions'], 9)) {
      const lie = plan.lies[0]!;
      if (isVoid(lie, plan.recording)) continue;
      const trace = await traceOf(part, plan);
      t.ok(trace.includes(`liar: ${lie.manner} ${lie.kind ?? ''}`), part.describe(plan));
      t.ok(trace === (await traceOf(part, plan)));
    }
  });
}

t.test('enumeration: sends no report before a counter has signed it', async (t) => {
  const part = await Part.open('cores/hybrid/view-change');
  const leads = firstPlans(part, ['additions'], 300).flatMap(({ lies: [lie], recording }) => {
    if (lie?.manner !== 'adds' || lie.kind !== 'report') return [];
    const [signature] = unforgeableValuesOf(lie.fields, 'sent');
    return [lie.step - findFirstSteps(recording.steps).get(signature!)!];
  });
  t.ok(leads.length > 0 && leads.every((steps) => steps >= 0));
});
