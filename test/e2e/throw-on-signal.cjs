// On SIGWINCH, throws an uncaught error in the thread that TEST_KONTIKI_THREAD names: `main` or `controller`.
const { BroadcastChannel, isMainThread, threadName } = require("node:worker_threads");

const channel = new BroadcastChannel("throw-on-signal");
const crash = () =>
  setTimeout(() => {
    throw new Error("injected failure");
  }, 1);

if (isMainThread)
  process.on("SIGWINCH", process.env.TEST_KONTIKI_THREAD === "main" ? crash : () => channel.postMessage(0));
else if (threadName === "controller") channel.onmessage = crash;
channel.unref();
