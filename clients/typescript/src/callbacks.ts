/** Runs a user's callback. If it throws or rejects, `onError` gets the error, and nothing else is affected. */
export async function runIsolated(callback: () => unknown, onError: (error: unknown) => void): Promise<void> {
  try {
    await callback();
  } catch (error) {
    onError(error);
  }
}
