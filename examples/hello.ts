// The README's first program. It needs a broker on port 6632: `npm start` or `npm run cluster`.

import { Queen, task } from 'queen-ts';

const welcome = task('welcome', {
  partition: (customer: string) => customer, // each customer's jobs run in order
  async run(customer, { step }) {
    // The result of each step is stored, so after a crash or a deploy the job goes on from there.
    const account = await step.run('open account', () => ({ url: `/accounts/${customer}` }));
    await step.sleep('pause', '1s'); // or '3d': a waiting job holds no worker
    return step.run('mail', () => `Welcome to ${account.url}`);
  },
});

const queen = new Queen('http://localhost:6632');
const worker = queen.work(welcome, { concurrency: 8 });

console.log(await queen.run(welcome, 'ada')); // → Welcome to /accounts/ada
await worker; // runs until Ctrl-C
