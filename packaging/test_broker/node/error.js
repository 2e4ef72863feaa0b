"use strict";

const QUOTED_CHARACTERS_MAX = 8000;

class BrokerError extends Error {
  /** @param {string} problem */
  constructor(problem, log = "") {
    super(log ? `${problem}. Its log:\n${log.slice(-QUOTED_CHARACTERS_MAX)}` : problem);
    this.name = "BrokerError";
    this.log = log;
    Object.defineProperty(this, "log", { enumerable: false }); // test reporters would print it a second time
  }
}

module.exports = { BrokerError };
