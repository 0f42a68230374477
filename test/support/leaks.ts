/** Longer than any socket or timer needs to end by itself after the last test. */
const graceMs = 30_000;

/** Fails a run whose process doesn't end after the last test, and names the resources that keep it running. */
export function mochaGlobalTeardown(): void {
  setTimeout(() => {
    process.stderr.write(`tests left these resources open: ${process.getActiveResourcesInfo().join(' ')}\n`);
    // Mocha sets the exit code in a listener of its own, so this one must come later.
    process.on('exit', () => (process.exitCode = 1)).exit();
  }, graceMs).unref();
}
