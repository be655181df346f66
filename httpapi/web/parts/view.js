// The base class of all views.

import { api, APIError, backoff } from '../data/api.js'
import { store } from '../data/store.js'
import { el, href, patch } from './dom.js'
import { loadParser } from './markdown.js'
import { explainRefusal } from './refusals.js'

const leasesEvery = 5000 // milliseconds between two loads of a view that shows leases

/**
 * A View shows one route. Its state lives in the URL, so every view can be shared as a link. Subclasses implement
 * render, and load if they need more than the store has. A view loads again after every transaction and freeze.
 * @template T the result of load
 */
export class View extends HTMLElement {
  route = ''
  /** The URL's parameters. @type {Record<string, string | undefined>} */
  query = {}
  /** What load returned for the current query. @type {T | undefined} */
  data
  /** Says that data is loading, or why loading failed. Subclasses place it. */
  status = el('p', { class: 'empty', role: 'status' })
  /** Whether render needs the parser of Markdown. */
  showsNotes = false
  /** Whether load can keep a node busy. The view then rests four times as long as each load has taken. */
  isCostly = false
  /** The parameters that only render reads, so that changing them needs no load. @type {string[]} */
  filters = []
  /** The inputs of the last load whose result was final. */
  #loaded = ''
  /** @type {unknown[]} */
  #rendered = []
  /** The fragment of the URL that this view shows. */
  #hash = ''
  /** Increases whenever a load that is under way becomes obsolete. */
  #generation = 0
  #loading = false
  #failures = 0
  /** Cuts the wait between two loads short. @type {(value?: unknown) => void} */
  #wake = () => {}

  /** @returns {Promise<T | undefined>} */
  async load() {
    return undefined
  }

  render() {}

  /** Whether transactions of other registries can change what load returns. */
  get across() {
    return false
  }

  /** Whether what load has returned can change without a transaction. */
  get showsLeases() {
    return false
  }

  /**
   * Whether the user is still at this view. A click on a link changes the URL at once, but the view is replaced only when the
   * hashchange event arrives, in a later task. A view that changed the URL in between would undo the click.
   */
  get isCurrent() {
    return this.isConnected && location.hash === this.#hash
  }

  connectedCallback() {
    this.#hash = location.hash
    store.addEventListener('change', this.#update)
    for (const input of this.querySelectorAll('input')) if (input.name) input.value = this.query[input.name] ?? ''
    this.#update()
  }

  disconnectedCallback() {
    this.#generation++ // the remaining requests of a load may go to another registry
    store.removeEventListener('change', this.#update)
  }

  /**
   * Returns an input that is bound to a URL parameter. Editing it returns to the first page.
   * @param {string} name @param {Record<string, any>} attributes @param {'oninput' | 'onchange'} [event]
   */
  input(name, attributes, event = 'oninput') {
    const input = el('input', { name, id: name, autocomplete: 'off', spellcheck: 'false', ...attributes })
    input[event] = () => this.set({ [name]: input.value.trim(), ...(this.query.page && { page: '' }) })
    return input
  }

  /** Returns this view's URL with some parameters changed. @param {Record<string, any>} parameters */
  href(parameters) {
    return href(this.route, { ...this.query, ...parameters })
  }

  /**
   * Returns the links to the first and to the next page of a list.
   * @param {string | number | false | undefined} next the value of the parameter page, if there is more
   */
  pager(next, { first = 'Newest', more = 'Older' } = {}) {
    return el('div', { class: 'actions pager' },
      this.query.page && el('a', { class: 'button', href: this.href({ page: '' }) }, first),
      Boolean(next) && el('a', { class: 'button', href: this.href({ page: next }) }, more))
  }

  /**
   * Changes URL parameters without adding an entry to the browser's history.
   * @param {Record<string, string>} parameters @param {{keepData?: boolean}} [options] keepData leaves the data on screen while more loads
   */
  set(parameters, { keepData = false } = {}) {
    if (!this.isCurrent) return // removing an edited input fires its change event
    this.query = { ...this.query, ...parameters }
    history.replaceState(history.state, '', this.href({}))
    this.#hash = location.hash
    this.dispatchEvent(new Event('addresschange', { bubbles: true }))
    if (Object.keys(parameters).some((name) => this.filters.includes(name))) return this.render()
    if (!keepData) this.data = undefined
    this.reload()
  }

  /** Replaces this view with another one, also in the browser's history. @param {string} url @param {object | null} [state] */
  redirect(url, state = null) {
    if (!this.isCurrent) return
    history.replaceState(state, '', url)
    queueMicrotask(() => dispatchEvent(new HashChangeEvent('hashchange'))) // this view may be in the middle of a navigation
  }

  /** Loads the data again without delay. */
  reload() {
    this.#generation++
    this.#loaded = ''
    this.#failures = 0
    this.#wake()
    this.#update()
  }

  /** Reports whether data or the entities' definitions changed since the last call, so that render can skip large lists. */
  dirty() {
    const [data, index] = this.#rendered
    this.#rendered = [this.data, store.index]
    return data !== this.data || index !== store.index
  }

  #update = () => {
    this.render()
    this.#refresh()
  }

  #inputs() {
    const others = this.across && store.registries.map((r) => [r.registryId, r.revision, r.frozen, r.frozenReason])
    const own = [store.revision, store.freeze, store.complete] // after a large edit, the entities arrive later than their revision
    const query = Object.entries(this.query).filter(([name]) => !this.filters.includes(name))
    const time = this.showsLeases && Math.floor(Date.now() / leasesEvery)
    return JSON.stringify([query, api.registry, api.stale, sessionStorage.getItem('token'), own, others, time])
  }

  /** Returns the message for a failed load, and marks the input of the point that has caused it. @param {Error} [error] */
  #explain(error) {
    const inputs = Array.from(this.querySelectorAll('input')).filter((input) => input.name && input.onchange)
    return explainRefusal(error, Object.fromEntries(inputs.map((input) => [`?${input.name}`, input])))
  }

  /** Loads until the data is current: one request at a time, at most twice a second, and less often after failures. */
  async #refresh() {
    if (this.#loading) return
    this.#loading = true
    while (this.isConnected && this.#loaded !== this.#inputs()) {
      const inputs = this.#inputs()
      const generation = this.#generation
      const started = performance.now()
      if (!this.data && this.#failures === 0) patch(this.status, 'Loading…')
      const [result] = await Promise.allSettled([this.load(), this.showsNotes && loadParser()])
      if (generation !== this.#generation) continue
      const problem = this.#explain(result.status === 'rejected' ? result.reason : undefined)
      if (result.status === 'fulfilled') {
        this.data = result.value
        this.#loaded = inputs
        this.#failures = 0
        patch(this.status)
      } else {
        if (result.reason instanceof APIError && result.reason.rejected) {
          this.data = undefined // what it showed may no longer exist
          this.#loaded = inputs
        }
        this.#failures++
        const needsToken = result.reason.code === 'UNAUTHENTICATED' // nothing is wrong, and the page offers to sign in
        patch(this.status, el('span', { class: !needsToken && 'bad' }, problem))
      }
      this.render()
      const rest = this.isCostly && new Promise((resolve) => setTimeout(resolve, 4 * (performance.now() - started)))
      await Promise.race([Promise.all([backoff(this.#failures), rest]), new Promise((resolve) => { this.#wake = resolve })])
    }
    this.#loading = false
  }
}
