// The HTTP client. Any node can serve any request, so requests fail over to the next node.

/** An error response from the cluster. */
export class APIError extends Error {
  /** @param {{code: string, message: string}} error */
  constructor(error) {
    super(error.message)
    this.code = error.code
  }
}

class API {
  /** Origins that the browser lets this page use: those of the nodes when it was opened. */
  #allowed = [location.origin, .../** @type {HTMLMetaElement} */ (document.querySelector('meta[name=nodes]')).content.split(' ')]
  /** Origins of the nodes. Requests go to the first. */
  nodes = [...new Set(this.#allowed)].filter((node) => node && (node.startsWith('https:') || location.protocol === 'http:'))
  /** The registry that the page shows; "" is the default one. */
  registry = ''
  /** Prompts for a token. Set by app.js. @type {(problem: string) => Promise<string>} */
  askToken = async () => ''
  /** @type {Promise<string> | undefined} */
  #asking
  /** Whether the user dismissed the token prompt. */
  declined = false

  /** Returns the path of a route in the selected registry. @param {string} route */
  path(route) {
    return (this.registry && `/registries/${encodeURIComponent(this.registry)}`) + '/version/' + route
  }

  /** Whether a node was there when the page was opened. @param {string} address host:port or a URL */
  allows(address) {
    return this.#allowed.includes(new URL(address.includes('://') ? address : `http://${address}`).origin)
  }

  /** Contacts the other nodes so that they learn this page's origin, which they cannot look up once its node is down. */
  greet() {
    for (const node of this.nodes.slice(1)) fetch(`${node}/livez`).catch(() => {})
  }

  /** Sends a request to the first node that responds within 5 s. @param {string} path @param {RequestInit} options */
  async send(path, options = {}) {
    let problem
    for (let tries = 0; tries <= this.nodes.length; tries++) {
      const node = this.nodes[0]
      try {
        const headers = { ...options.headers, ...this.#authorization() }
        const response = await fetch(node + path, { signal: AbortSignal.timeout(5000), ...options, headers })
        if (response.headers.has('Tes-Request-Id') && response.status !== 503) return response
        problem = response.headers.has('Tes-Request-Id') ? new APIError((await response.json()).error) : new Error(`${node} is not tesd`)
      } catch (error) {
        if (options.signal?.aborted) throw error
        problem = new Error('The cluster is unreachable.')
      }
      if (this.nodes[0] === node) this.nodes.push(/** @type {string} */ (this.nodes.shift()))
    }
    throw problem
  }

  /**
   * Returns the JSON of a response. Prompts for a token if one is required.
   * @param {string} path @param {object} [body] makes it a POST @param {Record<string, string>} [headers]
   * @returns {Promise<any>}
   */
  async json(path, body, headers = {}) {
    const post = { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json', ...headers } }
    for (;;) {
      const token = sessionStorage.getItem('token')
      const response = await this.send(path, body ? post : {})
      const content = await response.json()
      if (response.ok) return content
      const wanted = response.status === 401 || (response.status === 403 && !token)
      if (!wanted || (this.declined && !body)) throw new APIError(content.error)
      if (!(await this.newToken(token, token ? content.error.message : ''))) throw new APIError(content.error)
    }
  }

  /**
   * Makes a write. A repeat after a lost response changes nothing again.
   * @param {string} route @param {object} body @param {Record<string, string>} [headers]
   */
  write(route, body, headers) {
    const key = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('')
    return this.json(this.path(route), body, { 'Idempotency-Key': key, ...headers })
  }

  /** Prompts for a token once, however many requests need it. @param {string | null} old @param {string} problem */
  async newToken(old, problem) {
    if (sessionStorage.getItem('token') !== old) return true
    this.#asking ??= this.askToken(problem).finally(() => { this.#asking = undefined })
    const token = await this.#asking
    this.declined = !token // then only writes and dry runs ask again
    if (token) sessionStorage.setItem('token', token)
    return token !== ''
  }

  /** @returns {Record<string, string>} */
  #authorization() {
    const token = sessionStorage.getItem('token')
    return token ? { Authorization: `Bearer ${token}` } : {}
  }

  /**
   * Yields the messages of an event stream until it ends.
   * @param {string} path @param {AbortSignal} signal
   */
  async *events(path, signal) {
    const response = await this.send(path, { signal, headers: { Accept: 'text/event-stream' } })
    if (!response.ok || !response.body) throw new APIError((await response.json()).error)
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
    let text = ''
    for (;;) {
      const { done, value } = await reader.read()
      if (done) return
      const blocks = (text + value).split('\n\n')
      text = /** @type {string} */ (blocks.pop())
      for (const block of blocks) {
        const data = block.split('\n').find((line) => line.startsWith('data: '))
        if (data) yield JSON.parse(data.slice(6))
      }
    }
  }
}

export const api = new API()
