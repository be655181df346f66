#!/usr/bin/env node
// Runs the program from the package for this platform, with the same signals and exit codes as without Node.
"use strict";

const { spawn } = require("node:child_process");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");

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
 * Runs the program as a child, and ends as it does. Windows cannot replace a process.
 * @param {string} program
 * @param {string[]} args
 */
function supervise(program, args) {
  // The console sends these to the program too, which needs time to clean up.
  for (const signal of ["SIGINT", "SIGBREAK", "SIGHUP"]) process.on(signal, () => {});
  const child = spawn(program, args, { stdio: "inherit" });
  child.on("error", (error) => fail(error.message));
  child.on("exit", (code) => process.exit(code ?? 1));
}

const program = findProgram();
const args = process.argv.slice(2);
if (isWindows) {
  supervise(program, args);
} else if (process.execve) {
  process.execve(program, [program, ...args], process.env);
} else {
  fail(`@tesd/cli needs Node.js 26 or later, but this is ${process.version}`);
}
