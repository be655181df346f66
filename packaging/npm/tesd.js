#!/usr/bin/env node
// Runs the program from the package for this platform, with the same signals and exit codes as without Node.
"use strict";

const { spawn } = require("node:child_process");
const { readFileSync } = require("node:fs");
const { constants } = require("node:os");
const { join } = require("node:path");
const { isatty } = require("node:tty");

const isWindows = process.platform === "win32";

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(`tesd: ${message}`);
  process.exit(1);
}

/** @returns {string} the path of the program */
function findProgram() {
  const name = `@tesd/${process.platform}-${process.arch}`;
  const { optionalDependencies } = JSON.parse(readFileSync(join(__dirname, "package.json"), "utf8"));
  if (!(name in optionalDependencies)) {
    fail(`this package has no program for ${process.platform} on ${process.arch}`);
  }
  try {
    return require.resolve(`${name}/${isWindows ? "tesd.exe" : "tesd"}`);
  } catch {
    fail(`the package ${name} is missing. Install again without --omit=optional.
If the lock file lacks that package, remove @tesd/cli from the project and add it again.`);
  }
}

/**
 * Returns the signals that the program gets without the launcher's help. The launcher must not repeat them, because a second
 * SIGINT ends tesd before it has cleaned up.
 * @returns {NodeJS.Signals[]}
 */
function signalsOfTerminal() {
  if (isWindows) return ["SIGINT", "SIGBREAK", "SIGHUP"];
  return [0, 1, 2].some(isatty) ? ["SIGINT", "SIGQUIT"] : [];
}

/**
 * Runs the program as a child, passes signals on to it, and ends as it does.
 * @param {string} program
 * @param {string[]} args
 */
function supervise(program, args) {
  const shared = signalsOfTerminal();
  /** @type {NodeJS.Signals[]} */
  const signals = isWindows ? shared : ["SIGINT", "SIGQUIT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"];
  for (const signal of signals) {
    process.on(signal, () => {
      if (!shared.includes(signal)) child.kill(signal);
    });
  }
  const child = spawn(program, args, { stdio: "inherit" });
  child.on("error", (error) => fail(error.message));
  child.on("exit", (code, signal) => {
    if (signal === null) process.exit(code);
    process.exitCode = 128 + constants.signals[signal]; // for a signal that does not end Node, such as SIGPIPE
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  });
}

const program = findProgram();
const args = process.argv.slice(2);
if (process.execve && !isWindows) {
  process.execve(program, [program, ...args], process.env); // tesd replaces this process
} else {
  supervise(program, args); // on Windows, and in versions of Bun without execve
}
