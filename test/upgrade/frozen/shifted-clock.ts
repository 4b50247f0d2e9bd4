// Preloaded into a node (`node --import`): shifts its wall clock from the first instruction on, so
// that a frozen data directory is opened at a chosen date whatever today's date is.

const offsetMs = Number(process.env['TEST_CLOCK_OFFSET_MS']);
const trueNow = Date.now;
Date.now = () => trueNow() + offsetMs;
