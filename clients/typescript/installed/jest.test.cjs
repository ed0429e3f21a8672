// Runs under Jest without any configuration, from the installed package.
jest.useFakeTimers();
const { Client, LockError } = require("lockd");
const { startCluster } = require("lockd/testing");

test("locks work under fake timers", async () => {
  const { urls, stop } = await startCluster();
  const client = new Client({ urls });
  const lock = await client.lock("a");
  jest.advanceTimersByTime(3_600_000);
  await expect(client.lock("a", { waitMs: 500 })).rejects.toBeInstanceOf(LockError);
  expect(lock.held).toBe(true);
  await lock.release();
  await client.close();
  await stop();
}, 120_000);
