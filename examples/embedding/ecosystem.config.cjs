// pm2 start ecosystem.config.cjs, and after a change: pm2 reload ecosystem.config.cjs
module.exports = {
  apps: [
    {
      name: "web",
      script: "server.mjs",
      cwd: __dirname,
      // Cluster mode starts each replacement before it stops the old process, and shares the web port.
      exec_mode: "cluster",
      // Three keep a majority when one crashes.
      instances: 3,
      // The old process is stopped when the new one holds its copies, and not as soon as it listens.
      wait_ready: true,
      // After this time PM2 stops the old process anyway. The default is 3 s.
      listen_timeout: 120_000,
      // Longer than the requests in flight and the node's drainTimeoutMs (25 s). The default of 1.6 s kills a node during its hand-over.
      kill_timeout: 60_000,
    },
  ],
};
