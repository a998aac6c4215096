/** Renders the Helm chart. */
import { parseAllDocuments } from 'yaml';
import { outputOf, readProjectFile } from '../support/programs.ts';

// biome-ignore lint/suspicious/noExplicitAny: objects of Kubernetes, as the chart renders them
export type Manifest = any;

/** The command of the default image, which the chart and the units repeat. */
export const imageCommand: readonly string[] = JSON.parse(
  readProjectFile('Dockerfile').split('\nCMD ').at(-1)!.replace('\\\n', ''),
);

export const chart = 'deploy/helm/verbatim';
export const flags = (values: readonly string[]): string[] =>
  ['image.repository=registry.example.com/verbatim', ...values].map((value) => `--set=${value}`);
export const template = (values: readonly string[]): string[] => [
  ...['helm', 'template', 'verbatim', chart, '--namespace=ledger', '--kube-version=1.28.0'],
  ...flags(values),
];

/** Returns a function that finds an object by its kind, and by its name if there are several. */
export async function render(
  ...values: string[]
): Promise<(kind: string, name?: string) => Manifest> {
  const objects = parseAllDocuments(await outputOf(template(values))).map((one) => one.toJS());
  return (kind, name) =>
    objects.find((object) => object?.kind === kind && (!name || object.metadata.name === name));
}
