import { readHostSettings } from '../../orderer/settings/host-settings.ts';

/** The defaults of Fabric's orderer. */
export const defaultHostSettings = readHostSettings(
  {
    read: (_name, parse, defaultValue) => parse(defaultValue),
    path: (_name, defaultValue) => defaultValue,
    spell: (name) => name,
  },
  {
    access: 'anyone',
    clientsFile: 'clients.json',
    counterSocket: 'counter/socket',
    provider: 'tcp',
  },
  { addresses: {}, fallback: {}, listen: undefined },
);
