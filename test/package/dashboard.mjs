// Requests the dashboard and its script, as the user that runs the orderer.
const url = `${process.argv[2]}/`;
const page = await (await fetch(url, { headers: { accept: 'text/html' } })).text();
const script = /src="(assets\/[^"]+)"/.exec(page)?.[1];
const isServed = script !== undefined && (await fetch(url + script)).ok;
console.log(isServed ? 'the dashboard has its script' : page);
