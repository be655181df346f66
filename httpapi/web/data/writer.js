// Sends the writes of a form, and keeps track of those whose response was lost.

import { api, APIError, newKey } from './api.js'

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
}
