/**
 * `npm run fuzz`: passes generated inputs to the parsers that read bytes from outside, and checks that
 * each keeps its properties and takes a number of steps that is linear in its input.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { mutate } from '../support/fuzz-inputs.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { measureSteps } from './steps.ts';
import type { Target } from './target.ts';

const allNames = readdirSync(join(import.meta.dirname, 'targets'))
  .filter((file) => file.endsWith('.js'))
  .map((file) => file.slice(0, -'.js'.length))
  .sort();

const usage = `Usage: npm run fuzz -- [target …] [--seconds N | --inputs N] [--seed S]

  target       ${allNames.join(', ')}. Default: all
  --seconds N  time for all targets together. Default: 60
  --inputs N   inputs for each target, instead of a time
  --seed S     seed of the first input; the next has S + 1. Default: a random one`;

function readOptions() {
  const text = { type: 'string' } as const;
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { seconds: text, inputs: text, seed: text, help: { type: 'boolean', short: 'h' } },
  });
  const integer = (name: 'seconds' | 'inputs' | 'seed', min: number): number | undefined => {
    const value = values[name];
    if (value === undefined) return undefined;
    if (/^\d{1,15}$/.test(value) && Number(value) >= min) return Number(value);
    throw new Error(`--${name} must be an integer from ${min} on, not "${value}"`);
  };
  const unknown = positionals.find((name) => !allNames.includes(name));
  if (unknown !== undefined) throw new Error(`there is no target "${unknown}"`);
  const inputs = integer('inputs', 1);
  return {
    wantsHelp: values.help === true,
    names: positionals.length > 0 ? positionals : allNames,
    inputs: inputs ?? Number.POSITIVE_INFINITY,
    seconds: integer('seconds', 1) ?? (inputs === undefined ? 60 : Number.POSITIVE_INFINITY),
    seed: integer('seed', 0) ?? Math.floor(Math.random() * 2 ** 40),
  };
}

/** Returns the share of its bound that the input has used. Throws if a property does not hold. */
async function runInput(name: string, target: Target, seed: number): Promise<number> {
  const random = new SeededRandom(BigInt(seed), name);
  const generated = target.generate(random);
  const input = random.chance(0.5) ? mutate(random, generated) : Buffer.from(generated);
  const stepsMax = target.stepsFixedMax + target.stepsPerByteMax * input.length;
  const steps = await measureSteps(() => target.run(input, random), stepsMax);
  if (steps > stepsMax)
    throw new Error(`${input.length} bytes took at least ${steps} steps; the bound is ${stepsMax}`);
  return steps / stepsMax;
}

async function main(): Promise<number> {
  let options: ReturnType<typeof readOptions>;
  try {
    options = readOptions();
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${usage}`);
    return 2;
  }
  const { wantsHelp, names, inputs, seconds, seed } = options;
  if (wantsHelp) console.log(usage);
  let status = 0;
  for (const name of wantsHelp ? [] : names) {
    const { target } = (await import(`./targets/${name}.js`)) as { target: Target };
    const endMs = performance.now() + (1000 * seconds) / names.length;
    let [count, shareMax] = [0, 0];
    try {
      for (; count < inputs && performance.now() < endMs; count++)
        shareMax = Math.max(shareMax, await runInput(name, target, seed + count));
      const percent = Math.ceil(100 * shareMax);
      console.log(`ok ${name}: ${count} inputs from seed ${seed}, up to ${percent} % of the bound`);
    } catch (error) {
      console.log(`FAILED ${name}: ${(error as Error).stack}`);
      console.log(`Repeat it with: npm run fuzz -- ${name} --seed ${seed + count} --inputs 1`);
      status = 1;
    }
  }
  return status;
}

process.exit(await main());
