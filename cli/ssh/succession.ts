/** What a new orderer of an existing network needs beside its installation: its addresses, and the end of its predecessor. */

import { Failure } from '../../base/failure.ts';
import type { Addresses } from '../../ledger/config/addresses.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { unitName } from '../machine/unit.ts';
import { recordMachine } from '../members/addresses.ts';
import type { JoiningOrderer, TypedOptions } from '../members/joining-folder.ts';
import { addressFlags } from '../members/remote-steps.ts';
import { apiUrl, type Network, openNetwork, transportPort } from '../network/home.ts';
import { findSettings } from '../network/orderer-settings.ts';
import { ask, findHost, onEach } from './connection.ts';
import { chainOf, requireMachines } from './machines.ts';

/** The addresses of a new orderer, as for the flags, and as for its card. */
export type Place = { readonly typed: TypedOptions; readonly addresses: Addresses };

/** On its present machine, an orderer keeps its addresses. On another one, it gets the usual ports. */
export async function choosePlace(
  network: Network,
  destination: string,
  id: number | undefined,
  flags: TypedOptions = {},
): Promise<Place> {
  const host = await findHost(destination);
  const isStaying = id !== undefined && network.ssh?.[id] === destination;
  const model = findSettings(network, id ?? network.orderers[0]!)?.transport;
  const {
    api = isStaying
      ? apiUrl(network, id).replace(/^https?:\/\//, '')
      : `${host}:${network.basePort}`,
    transport = (isStaying && model?.addresses?.[id]) || `${host}:${transportPort(network)}`,
    fallback = model?.fallback &&
      (isStaying ? model.fallback[id] : `${host}:${transportPort(network)}`),
  } = flags;
  const addresses = { api: `${network.tls ? 'https' : 'http'}://${api}`, transport };
  return { typed: { ...flags, api, transport, fallback }, addresses };
}

/** Throws a Failure unless the other orderers can learn the addresses of these new ones. */
export function requireAnnounceable(
  home: string,
  configs: readonly ChannelConfig[],
  ids: readonly number[],
): void {
  for (const { channel, settings, consenters } of configs) {
    if (!settings.hardened)
      throw new Failure(
        'configuration',
        `--ssh puts addresses into the chain, which needs \`verbatim network settings hardened=true --channel ${channel}\`. Nothing was changed.`,
      );
    // An address that the chain lacks is in the settings of the others, and must be changed there.
    if (consenters.some(({ id, addresses }) => ids.includes(id) && addresses === undefined))
      requireMachines(
        home,
        consenters.flatMap(({ id }) => (ids.includes(id) ? [] : id)),
      );
  }
}

/** Changes the settings that name the orderer on the machines of `others`. A machine that is down does not stop the change. */
export async function announce(
  home: string,
  { member, addresses, hasNewAddress }: JoiningOrderer,
  others: readonly number[],
): Promise<void> {
  if (hasNewAddress === false) return;
  const [{ ssh }, chain] = [openNetwork(home), chainOf(home)];
  const request = { kind: 'address', orderer: member.id, addresses } as const;
  await onEach(
    others.flatMap((id) => ssh?.[id] ?? []),
    (each) => ask(each, chain, request),
  ).catch(({ message }: Error) =>
    console.error(
      `${message}\nIf the orderer.json there has addresses of other orderers, run there: verbatim network address ${member.id} ${addressFlags(addresses)}`,
    ),
  );
}

/**
 * Stops the orderer on the recorded machine, and then records that of its successor, if it has one. The chain no
 * longer lists the old key, so a machine that is lost or refuses is only reported.
 */
export async function retirePredecessor(
  home: string,
  id: number,
  successor?: { readonly destination: string; readonly key: string },
): Promise<void> {
  const earlier = openNetwork(home).ssh?.[id];
  if (earlier !== undefined && earlier !== successor?.destination) {
    const note = await ask(earlier, chainOf(home), {
      kind: 'retire',
      id,
      keptKey: successor?.key,
    }).then(
      () =>
        `The earlier orderer on ${earlier} is stopped, and its folder is kept as orderer${id}.old.`,
      ({ message }: Error) =>
        `${message}\nIf that machine still has orderer ${id}, run there: systemctl disable --now ${unitName(id)}`,
    );
    console.error(note);
  }
  await recordMachine(home, id, successor?.destination);
}
