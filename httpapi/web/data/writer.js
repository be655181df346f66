// Sends the writes of a form, and keeps track of those whose response was lost.

import { api, APIError, newKey } from './api.js'

const maxTries = 10 // of one write, while the rest of the registry keeps changing

/** What a write is about has changed since the page showed it. */
export class Conflict extends Error {}

/**
 * What a write is about, as the page has shown it.
 * @typedef {object} Basis
 * @property {number} revision of the registry, at which it was in that state, or 0 if none is known
 * @property {() => Promise<void>} catchUp advances revision, or throws a Conflict
 */

export const earlierDoubt = 'Your earlier attempt may have been applied.'

/** Says what to do about a write that may have been applied. @param {unknown} error of its last attempt */
export function doubtAfter(error, retryAdvice = 'Sending it again is safe.') {
  const advice = error instanceof APIError && error.staysUncertain ? 'Look for it in the history.' : retryAdvice
  return `The change may have been applied. ${advice}`
}

export class Writer {
  /** The idempotency key of each request that may have been applied. @type {Map<string, string>} */
  #unconfirmed = new Map()
  /** What the form must add to the message of an error, or "" if nothing can have been applied. */
  doubt = ''

  /**
   * Sends a write. If it repeats an unconfirmed one, it has the same key, and so gets the result of the first.
   * @param {string} method @param {string} path @param {object} [body] @param {Record<string, string>} [headers]
   */
  async send(method, path, body, headers) {
    const request = JSON.stringify([method, path, body, headers])
    const key = this.#unconfirmed.get(request) ?? newKey()
    try {
      await api.request(method, path, body, { ...headers, 'Idempotency-Key': key })
      this.#unconfirmed.clear()
      this.doubt = ''
    } catch (error) {
      if (api.mayHaveApplied(key, error)) {
        this.#unconfirmed.set(request, key)
        this.doubt = doubtAfter(error)
      } else {
        this.#unconfirmed.delete(request)
        this.doubt = this.#unconfirmed.size > 0 ? earlierDoubt : ''
      }
      throw error
    }
  }

  /**
   * Sends a write on condition that its basis has not changed. If-Match compares the revision of
   * the whole registry, so the write is repeated if only other things have changed.
   * @param {Basis} basis @param {string} method @param {string} path @param {object} [body]
   * @param {Record<string, string>} [headers]
   */
  async sendIfUnchanged(basis, method, path, body, headers) {
    if (basis.revision === 0) await basis.catchUp()
    for (let tries = 0; tries < maxTries; tries++) {
      try {
        return await this.send(method, path, body, { ...headers, ...api.ifMatch(basis.revision) })
      } catch (error) {
        if (!(error instanceof APIError && error.settles && error.code === 'REVISION_MISMATCH')) throw error
      }
      await basis.catchUp()
    }
    throw new Error('Not applied, because the registry kept changing. Try again.')
  }
}
