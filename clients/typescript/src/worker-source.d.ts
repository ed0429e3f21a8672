/** The code of the worker thread, as one script. build.mjs embeds it, so that the package works inside a bundle. */
export declare const workerSource: string;
