// Sends the writes of a form, and keeps track of those whose response was lost.

import { api, newKey } from './api.js'

export class Writer {
  /** The idempotency key of each request that may have been applied. @type {Map<string, string>} */
  #unconfirmed = new Map()
  #lastRequest = ''

  /** What the form must add to the message of an error, or "" if nothing can have been applied. */
  get doubt() {
    if (this.#unconfirmed.has(this.#lastRequest)) return 'The change may have been applied. Sending it again is safe.'
    return this.#unconfirmed.size > 0 ? 'Your earlier attempt may have been applied.' : ''
  }

  /**
   * Sends a write. If it repeats an unconfirmed one, it has the same key, and so gets the result of the first.
   * @param {string} method @param {string} path @param {object} [body] @param {Record<string, string>} [headers]
   */
  async send(method, path, body, headers) {
    const request = JSON.stringify([method, path, body, headers])
    const key = this.#unconfirmed.get(request) ?? newKey()
    this.#lastRequest = request
    try {
      await api.request(method, path, body, { ...headers, 'Idempotency-Key': key })
      this.#unconfirmed.clear()
    } catch (error) {
      if (api.mayHaveApplied(key, error)) this.#unconfirmed.set(request, key)
      else this.#unconfirmed.delete(request)
      throw error
    }
  }
}
