/** Reads the scripts and styles that `dashboard/build.mjs` has made. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The same content in each encoding. */
export type Encoded = { readonly type: string } & Readonly<
  Record<'br' | 'gzip' | 'identity', Uint8Array>
>;

export type Assets = NonNullable<ReturnType<typeof readAssets>>;

let builtAssets: Assets | undefined;

/** Undefined if the dashboard is not built. The files are read at the first request, and kept. */
export function getAssets(): Assets | undefined {
  builtAssets ??= readAssets(join(import.meta.dirname, '../../bundles/dashboard'));
  return builtAssets;
}

export function readAssets(folder: string) {
  const read = (name: string) => readFileSync(join(folder, name));
  const readEncoded = (name: string): Encoded => ({
    type: `text/${name.endsWith('.css') ? 'css' : 'javascript'}; charset=utf-8`,
    identity: read(name),
    br: read(`${name}.br`),
    gzip: read(`${name}.gz`),
  });
  try {
    const { files, bootScript } = JSON.parse(read('manifest.json').toString()) as {
      readonly files: readonly string[];
      readonly bootScript: string;
    };
    const named = (start: string) => files.filter((name) => name.startsWith(start));
    return {
      /** By file name, which contains a hash of the content. */
      files: new Map(files.map((name) => [name, readEncoded(name)])),
      /** Names of the first script, of the chunks that it imports at once, and of the style sheet. */
      script: named('main-').join(),
      chunks: named('chunk-'),
      style: named('style-').join(),
      /** The text of `dashboard/boot.ts`, which is part of each page. */
      bootScript,
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
