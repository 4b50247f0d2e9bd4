// A Cloudflare Worker whose requests share one client. The path names a call and its partition.

// @boundaries-ignore it runs in a project that has installed the package
import { Queen } from 'queen-ts';

const validate = (value) => new Promise((resolve) => setTimeout(resolve, 5, { value }));
const schema = { '~standard': { version: 1, vendor: 'test', validate } };
let queen;

const CALLS = {
  send: (queue) => queue.partition('shared').send(1),
  delay: (queue) => queue.send(1, { delay: '1h' }),
  condition: (queue) => queue.send(1, { expectedOffset: 0 }),
  validate: () => queen.queue('validate', { schema }).send(1),
  submit: async (queue) => (await queue.submit(21)).result(),
  request: (queue) => queue.request(21),
  async ack(queue) {
    await Promise.all([queue.send(1), queue.send(2)]);
    const messages = await queue.batch(2).pop();
    return [messages.map(({ data }) => data), (await queen.ack(messages)).success];
  },
  async watch(queue) {
    await queue.send(1);
    return (await queue.watch().next()).value;
  },
  // The standby never responds. The result says of each probe to it whether it was ended.
  async standby() {
    const waits = [];
    const standbyUrls = [1, 2, 3].map((it) => `http://silent-${it}.localhost`);
    const connect = (connectTimeoutMillis) =>
      new Queen({
        url: 'http://a.localhost',
        standbyUrls,
        connectTimeoutMillis,
        fetch: (url, init) =>
          url.includes('silent') ? new Promise(() => waits.push(init.signal)) : fetch(url, init),
      });
    // One probe of full length shows that a node is silent.
    await connect(2000).kv.get('standby', 'w');
    waits.length = 0;
    const own = connect(600_000);
    await Promise.all(['x', 'y', 'z'].map((it) => own.kv.get('standby', it)));
    return waits.map(({ aborted }) => aborted);
  },
  // Its request ends while the push is in flight.
  forget: (queue) => void queue.partition('shared').send(1),
};

// oxlint-disable-next-line import/no-default-export -- workerd requires it
export default {
  async fetch(request) {
    queen ??= new Queen({ urls: ['http://a.localhost', 'http://b.localhost'] });
    const [, call, partition] = new URL(request.url).pathname.split('/');
    return Response.json((await CALLS[call](queen.queue(call).partition(partition))) ?? null);
  },
};
