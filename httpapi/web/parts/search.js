// The search box in the header. It finds entities in all registries that the token may read.

import { api, queryString } from '../data/api.js'
import { wholeValueHint } from '../data/search.js'
import { store } from '../data/store.js'
import { el, href, patch } from './dom.js'
import { stateTag } from './releases.js'

/**
 * @typedef {{registryId: string, id: string, displayName: string, currentVersion: string,
 *   version?: string, state?: string}} Match
 */
/** @typedef {{matches: Match[], note: string, next?: string}} Found */

const pageSize = 12
const maxRegistries = 3
const typingPause = 80 // milliseconds

/** @param {string} text @param {Found} [earlier] the pages to add to @returns {Promise<Found>} */
async function search(text, earlier = { matches: [], note: '' }) {
  try {
    const { entities, next } = await api.json('/entities' + queryString({ q: text, limit: pageSize, after: earlier.next }))
    return { matches: [...earlier.matches, ...entities], next, note: '' }
  } catch (error) {
    return { ...earlier, note: /** @type {Error} */ (error).message }
  }
}

/** Links to an entity, or to the version that the search has named. @param {Match} match */
function matchLink({ registryId: registry, id, displayName, currentVersion, version, state }) {
  return el('a', { href: href(version ? 'version' : 'entity', { registry, entity: id, version }) },
    el('bdi', {}, displayName),
    el('span', { class: 'version' }, version ?? currentVersion, state && [' ', stateTag({ state })]),
    el('small', {}, id !== displayName && `${id} `, `in the registry ${registry}`))
}

class Search extends HTMLElement {
  #input = el('input', {
    id: 'search', type: 'search', role: 'combobox', placeholder: 'Find an entity', autocomplete: 'off', spellcheck: 'false',
    'aria-label': 'Find an entity in all registries', 'aria-keyshortcuts': '/ Control+K', 'aria-controls': 'matches', 'aria-expanded': 'false',
  })
  #options = el('div', { id: 'matches', role: 'listbox', 'aria-label': 'Matches' })
  #note = el('p', { role: 'status' })
  #popup = el('div', { class: 'popup', hidden: true }, this.#options, this.#note)
  #active = 0
  /** Resolves when the options belong to the text. */
  #searched = Promise.resolve()
  /** Where in the view the focus came from, if it did. @type {HTMLElement | undefined} */
  #origin

  connectedCallback() {
    this.append(this.#input, el('kbd', { 'aria-hidden': 'true' }, '/'), this.#popup)
    this.#input.oninput = this.#input.onfocus = () => { this.#searched = this.#search() }
    this.#input.addEventListener('focus', ({ relatedTarget }) => {
      this.#origin = relatedTarget instanceof HTMLElement && relatedTarget.closest('main') ? relatedTarget : undefined
    })
    this.#input.onblur = () => this.#show(false)
    this.#input.onkeydown = (event) => this.#key(event)
    this.#popup.onmousedown = (event) => event.preventDefault() // which would close the popup before the click
    this.#options.onclick = ({ target }) => /** @type {Element} */ (target).closest('a') && this.#leave()
    addEventListener('keydown', (event) => {
      const typing = /** @type {HTMLElement} */ (event.target).closest?.('input, textarea, select, dialog')
      const modified = event.ctrlKey || event.metaKey
      const shortcut = modified ? event.key === 'k' : event.key === '/' && !typing
      if (!shortcut) return
      event.preventDefault()
      this.#input.focus()
    })
  }

  get #text() {
    return this.#input.value.trim()
  }

  async #search() {
    const text = this.#text
    this.#show(text !== '')
    if (!text) return this.#render(text, { matches: [], note: '' })
    if (this.#options.children.length === 0) patch(this.#note, 'Searching…')
    await new Promise((resolve) => setTimeout(resolve, typingPause))
    if (text !== this.#text) return
    const found = await search(text)
    if (text === this.#text) this.#render(text, found)
  }

  /** Adds the next page, and moves to its first match. @param {string} text @param {Found} earlier */
  async #showMore(text, earlier) {
    const found = await search(text, earlier)
    if (text === this.#text) this.#render(text, found, earlier.matches.length)
  }

  /** @param {string} text @param {Found} found @param {number} [active] */
  #render(text, found, active = 0) {
    const { matches, note, next } = found
    const showMore = () => { this.#searched = this.#showMore(text, found) }
    const registries = store.registries.filter((r) => text && r.registryId.toLowerCase().includes(text.toLowerCase())).slice(0, maxRegistries)
    const options = [
      ...matches.map(matchLink),
      ...next ? [el('div', { class: 'link', onclick: showMore }, 'Show more matches')] : [],
      ...registries.map(({ registryId }) => el('a', { href: href('registry', { registry: registryId }) },
        el('bdi', {}, registryId), el('small', {}, 'Registry'))),
    ]
    options.forEach((option, i) => Object.assign(option, { id: `match-${i}`, role: 'option', tabIndex: -1 }))
    patch(this.#options, options)
    const isEmpty = text !== '' && options.length === 0
    patch(this.#note, note || (isEmpty && ['No entity matches in any registry that you can read. ', wholeValueHint(text)]))
    this.#options.hidden = options.length === 0
    this.#activate(active)
  }

  /** @param {number} index */
  #activate(index) {
    const options = Array.from(this.#options.children)
    this.#active = (index + options.length) % options.length || 0
    options.forEach((option, i) => option.setAttribute('aria-selected', String(i === this.#active)))
    this.#input.setAttribute('aria-activedescendant', options[this.#active]?.id ?? '')
    options[this.#active]?.scrollIntoView({ block: 'nearest' })
  }

  /** @param {boolean} open */
  #show(open) {
    this.#popup.hidden = !open
    this.#input.setAttribute('aria-expanded', String(open))
  }

  /** Ends the search, and returns the focus to the view. */
  #leave() {
    this.#input.value = ''
    const heir = this.#origin?.checkVisibility() ? this.#origin : document.querySelector('main')
    heir?.focus({ preventScroll: true })
    setTimeout(() => this.#text || this.#render('', { matches: [], note: '' })) // after the link has been followed
  }

  /** @param {KeyboardEvent} event */
  async #key(event) {
    if (event.key === 'Escape') this.#leave()
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
      event.preventDefault()
      this.#activate(this.#active + (event.key === 'ArrowDown' ? 1 : -1))
    }
    if (event.key === 'Enter') {
      await this.#searched
      const option = /** @type {HTMLElement | undefined} */ (this.#options.children[this.#active])
      option?.click()
    }
  }
}
customElements.define('tes-search', Search)
