// The HTTP client. Any node can serve any request, so requests fail over to the next node.

/** The refusals that the cluster gives only after it has looked for the result of an idempotency key. */
const settlingCodes = [
  'ENTITY_NOT_FOUND', 'ENTITY_EXISTS', 'HAS_CHILDREN', 'LINE_NOT_FOUND', 'REVISION_NOT_FOUND', 'REVISION_MISMATCH',
  'VERSION_CONFLICT', 'VERSION_TAKEN', 'VERSION_OVERFLOW', 'NOT_A_PRERELEASE', 'REVERTED', 'RESERVATION_ENDED',
  'RESERVATION_SHARED', 'PLAN_OUTDATED', 'LEASE_LOST', 'TREE_MISMATCH', 'IDEMPOTENCY_KEY_REUSED',
]

/** An error response from the cluster. */
export class APIError extends Error {
  /**
   * @param {{code: string, message: string, outcome: string, ids?: string[], details?: {path: string, message: string}[],
   *   context?: {entityId?: string, renamedTo?: string}, validation?: {errors: {code: string, message: string}[]}}} error
   * @param {Response} response
   */
  constructor(error, { status, headers }) {
    super(sentence(error.message.replace(/^\?\w+: /, ''))) // the names of query parameters mean nothing on the page
    this.code = error.code
    /** The entity that the error is about, if any. */
    this.entityId = error.context?.entityId
    /** The entity's current id, if the request named a former one. */
    this.renamedTo = error.context?.renamedTo
    /** All ids of an entity that was renamed and then deleted, the latest first. */
    this.ids = error.ids
    /** Whether the same request would fail again. */
    this.rejected = error.outcome === 'rejected'
    /** Whether this attempt may have been applied, and a retry would not learn the outcome either. */
    this.staysUncertain = error.outcome === 'unknown' && status < 500
    /** Whether earlier attempts with the same idempotency key have failed too. Only the state machine's stored refusals prove that. */
    this.settles = this.rejected && (headers.has('Idempotency-Replayed') || settlingCodes.includes(error.code))
    /**
     * Whether an earlier copy of the request may have got another answer. A browser silently repeats a request
     * whose connection breaks. The cluster looks for that copy's result, unless it refuses the caller or is unavailable.
     */
    this.mayHideCopy = !this.rejected || status === 401 || (status === 403 && !sessionStorage.getItem('token'))
    /** What is wrong with an entity. Each finding is about a field of the request, or else has the code of a validation. */
    this.findings = [...error.details ?? [], ...error.validation?.errors ?? []]
      .map((problem) => ({ about: 'path' in problem ? problem.path : problem.code, text: sentence(problem.message) }))
    // A node of the last release can answer during an upgrade. The view then tries again until it gets another.
    if (error.details?.some(({ message }) => message.includes('is not a known parameter'))) {
      Object.assign(this, { message: 'This view needs a node that has been upgraded. Retrying.', rejected: false, findings: [] })
    }
  }
}

/** Turns the message of an error into a sentence. @param {string} text */
const sentence = (text) => text.replace(/^(?!tesd )[a-z](?=[a-z]* )/, (first) => first.toUpperCase()).replace(/[^.?!]$/, '$&.')

/** Waits before a retry: 0.5 s, doubling with each consecutive failure up to 16 s. @param {number} failures */
export const backoff = (failures) => new Promise((resolve) => setTimeout(resolve, 500 * 2 ** Math.min(failures, 5)))

/** Returns a new idempotency key. crypto.randomUUID would require HTTPS. */
export const newKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('')

/** Returns a query string without the empty parameters. @param {Record<string, any>} parameters */
export function queryString(parameters) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)).toString()
  return query && `?${query.replace(/%(3A|2F|40|2C)/g, decodeURIComponent)}`
}

/** Reports whether an id can be part of a URL's path. A browser resolves "." and "..", and would request another route. @param {string} id */
export const fitsInPath = (id) => !id.split('/').some((segment) => /^\.{0,2}$/.test(segment))

/** The key in the session storage that is set from the start of a write until its response. */
const unconfirmedWrite = 'unconfirmed-write'

/** Reloads the page. The result never settles, so the caller does not continue. @returns {Promise<never>} */
function reload() {
  location.reload()
  return new Promise(() => {})
}

class API {
  #base = new URL('.', location.origin + location.pathname).href.slice(0, -1)
  /** The origins that the nodes advertised when the page was loaded. The content security policy allows no others. */
  #advertised = /** @type {HTMLMetaElement} */ (document.querySelector('meta[name=nodes]')).content.split(' ')
  /** Behind a proxy the advertised addresses are internal, and failover is the proxy's job. */
  #proxied = ![this.#base, this.#base.replace('//localhost:', '//127.0.0.1:')].some((url) => this.#advertised.includes(url))
  /** The base URLs of the nodes. Requests go to the first. */
  nodes = [...new Set([this.#base, ...(this.#proxied ? [] : this.#advertised)])]
    .filter((node) => node.startsWith('https:') || location.protocol === 'http:')
  /** The registry that the page shows; "" is the default one. */
  registry = ''
  /** Prompts for a token. Set by app.js. @type {(problem: string) => Promise<string>} */
  askToken = async () => ''
  /** @type {Promise<string> | undefined} */
  #asking
  /** Whether the user dismissed the token prompt. */
  declined = false
  /** Whether reads accept what one node knows, because the cluster has no leader. */
  stale = false
  /** The cluster that everything on the page comes from, or "" before its first response. */
  clusterId = ''
  /** Whether its entity tags include that id. They do not while it has nodes of the first release. */
  #tagsNameCluster = false
  /** The idempotency keys of the writes that may have been applied by a node that gave no result. @type {Set<string>} */
  #unanswered = new Set()

  /** Reports whether any attempt of a write may have been applied. @param {string} key its idempotency key @param {unknown} error of its last attempt */
  mayHaveApplied(key, error) {
    return this.#unanswered.has(key) && !(error instanceof APIError && error.settles)
  }

  /** Returns the header that makes a write depend on a revision of this cluster, and not of a restored one. @param {number} revision */
  ifMatch(revision) {
    return { 'If-Match': this.#tagsNameCluster ? `"${revision}-${this.clusterId}"` : `"${revision}"` }
  }

  /** Returns the path of a route in the selected registry. @param {string} route */
  path(route) {
    return (this.registry && `/registries/${encodeURIComponent(this.registry)}`) + '/version/' + route
  }

  /** Reads a route of the selected registry. @param {string} route @param {Record<string, any>} [parameters] */
  get(route, parameters = {}) {
    return this.json(this.path(route) + queryString(parameters))
  }

  /** Reports whether the page could fail over to a node only after a reload. @param {string} address host:port or a URL */
  needsReload(address) {
    return !this.#proxied && !this.#advertised.includes(new URL(address.includes('://') ? address : `http://${address}`).origin)
  }

  /** The URL of this page at the node that responds, or "" if that node has served the page. */
  get pageElsewhere() {
    return this.nodes[0] === this.#base ? '' : `${this.nodes[0]}/${location.hash}`
  }

  /** Contacts the other nodes so that they learn this page's origin, which they cannot look up once its node is down. */
  greet() {
    for (const node of this.nodes.slice(1)) fetch(`${node}/livez`).catch(() => {})
  }

  /** Moves to a node that is ready, if there is one. The current node may be the only one that has lost the leader. */
  async preferReady() {
    const probes = this.nodes.slice(1).map(async (node) => {
      const response = await fetch(`${node}/readyz`, { signal: AbortSignal.timeout(5000) })
      if (!response.ok) throw new Error(`${node} is not ready`)
      return node
    })
    const ready = await Promise.any(probes).catch(() => {})
    if (ready) this.nodes = [...new Set([ready, ...this.nodes])]
  }

  /** Sends a request to the first node that responds within 5 s. @param {string} path @param {RequestInit} options */
  async send(path, options = {}) {
    let problem = new Error('The cluster is unreachable.')
    const key = new Headers(options.headers).get('Idempotency-Key')
    for (let tries = 0; tries <= this.nodes.length; tries++) {
      const node = this.nodes[0]
      /** @type {APIError | undefined} */
      let refusal
      try {
        const headers = { ...options.headers, ...this.#authorization() }
        const response = await fetch(node + (options.method ? path : this.#withConsistency(path)), { signal: AbortSignal.timeout(5000), ...options, headers })
        if (this.#isOtherCluster(response)) return reload()
        // Retrying after a 504 is safe, because every write has an idempotency key.
        if (response.headers.has('Tes-Request-Id') && response.status < 503) return response
        if (response.headers.has('Tes-Request-Id')) refusal = new APIError((await response.json()).error, response)
      } catch {
        // The next node gets the request.
      }
      problem = refusal ?? problem
      this.#noteFailure(key, refusal)
      if (this.nodes[0] === node) this.nodes.push(/** @type {string} */ (this.nodes.shift()))
    }
    throw problem
  }

  /**
   * Reports whether the cluster was restored since the first response. Its revisions then mean something else.
   * It also remembers the first cluster's id, and whether entity tags include it.
   * @param {Response} response
   */
  #isOtherCluster(response) {
    const id = response.headers.get('Tes-Cluster')
    if (!id) return false
    this.clusterId ||= id
    if (response.headers.get('ETag')?.includes(id)) this.#tagsNameCluster = true
    return id !== this.clusterId
  }

  /**
   * Returns the JSON of a response to a GET or a POST.
   * @param {string} path @param {object} [body] makes it a POST @param {Record<string, string>} [headers]
   * @returns {Promise<any>}
   */
  json(path, body, headers) {
    return this.request(body && 'POST', path, body, headers)
  }

  /**
   * Returns the JSON of a response. Prompts for a token if one is required.
   * @param {string | undefined} method none for a read @param {string} path @param {object} [body] @param {Record<string, string>} [headers]
   * @returns {Promise<any>}
   */
  async request(method, path, body, headers = {}) {
    const options = { method, body: JSON.stringify(body), headers: { ...(body && { 'Content-Type': 'application/json' }), ...headers } }
    const key = headers['Idempotency-Key']
    if (key) sessionStorage.setItem(unconfirmedWrite, 'true')
    try {
      const { response, content } = await this.#authorized(path, options)
      if (key) sessionStorage.removeItem(unconfirmedWrite)
      if (!response.ok) throw new APIError(content.error, response)
      return content
    } catch (error) {
      this.#noteFailure(key, error)
      throw error
    }
  }

  /** Remembers a write unless all copies of this attempt have failed. @param {string | null | undefined} key none for a read @param {unknown} error */
  #noteFailure(key, error) {
    const isRefusal = error instanceof APIError && !error.mayHideCopy
    if (key && !isRefusal) this.#unanswered.add(key)
  }

  /** Reports, once, whether the page was reloaded before it got the response to a write. A new token or a restore causes such a reload. */
  takeUnconfirmedWrite() {
    const found = sessionStorage.getItem(unconfirmedWrite) !== null
    sessionStorage.removeItem(unconfirmedWrite)
    return found
  }

  /**
   * Sends a request, and repeats it once the user has signed in. If the user replaces a rejected token, the page reloads instead.
   * @param {string} path @param {RequestInit} options @returns {Promise<{response: Response, content: any}>}
   */
  async #authorized(path, options) {
    for (;;) {
      const token = sessionStorage.getItem('token')
      const response = await this.send(path, options)
      const content = await response.json().catch((cause) => {
        throw new Error('The response was incomplete.', { cause })
      })
      const result = { response, content }
      const wanted = response.status === 401 || (response.status === 403 && !token)
      if (!wanted || (this.declined && !options.method)) return result
      // Without a token, a 401 says no more than the prompt. A 403 says why, as for a host name.
      const reason = token || response.status === 403 ? sentence(content.error.message) : ''
      const problem = token ? `${reason} A new token reloads the page.` : reason
      if (!(await this.newToken(token, problem))) return result
      if (token) return reload() // the page holds what the rejected token could read
    }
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

  /** Forgets the token and the drafts. The reload removes what the token has read, and takes the token from the shared worker. */
  signOut() {
    sessionStorage.clear()
    location.reload()
  }

  /** @returns {Record<string, string>} */
  #authorization() {
    const token = sessionStorage.getItem('token')
    return token ? { Authorization: `Bearer ${token}` } : {}
  }

  /** @param {string} path of a read */
  #withConsistency(path) {
    const local = path === '/cluster' || path === '/version/health' || path.includes('consistency=')
    if (!this.stale || local) return path
    return `${path}${path.includes('?') ? '&' : '?'}consistency=stale`
  }
}

export const api = new API()
