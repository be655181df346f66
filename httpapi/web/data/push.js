// A tab's side of the event stream that all tabs share; see push-worker.js. Pushes only make the page faster. A tab that
// gets none, because the stream follows another registry or the browser has no shared workers, finds changes by polling.

import { api, backoff } from './api.js'

/** Tabs of different releases share the worker, so this name must change with the format of its messages. */
const workerName = 'tesd-push-1'

export class Pushes {
  #port = globalThis.SharedWorker && new SharedWorker(new URL('push-worker.js', import.meta.url), { name: workerName, type: 'module' }).port
  /** @type {import('./push-worker.js').Wish | undefined} */
  #wish
  #failures = 0
  #openedAt = 0

  /** @param {(push: import('./push-worker.js').Push) => void} receive gets those of the open registry */
  constructor(receive) {
    if (!this.#port) return
    this.#port.onmessage = ({ data: push }) => {
      if (push.path !== api.path('events')) return
      if (push.type === 'opened') this.#openedAt = Date.now()
      if (push.type === 'closed') this.#reconnect()
      receive(push)
    }
    addEventListener('pagehide', () => this.#port.postMessage(null))
    addEventListener('pageshow', () => this.#claim())
    addEventListener('focus', () => this.#claim())
    document.addEventListener('visibilitychange', () => this.#claim())
  }

  /** Asks for the events of the open registry, if the registry, the node or the token has changed. */
  follow() {
    const wish = { node: api.nodes[0], path: api.path('events'), token: sessionStorage.getItem('token') }
    if (JSON.stringify(wish) === JSON.stringify(this.#wish)) return
    this.#wish = wish
    this.#claim()
  }

  #claim() {
    if (this.#wish && !document.hidden) this.#port?.postMessage(this.#wish)
  }

  async #reconnect() {
    const lasted = this.#openedAt > 0 && Date.now() - this.#openedAt > 30_000
    if (lasted) this.#failures = 0
    this.#openedAt = 0
    await backoff(this.#failures++)
    this.#claim()
  }
}
