// The transactions of the registry or of one entity, newest first. The page shows what the signed receipts say.

import { api } from './api.js'
import { href, el, patch, when } from './dom.js'
import { store } from './store.js'
import { verify } from './verify.js'

/** @typedef {import('./store.js').Change} Change */

const page = 50
const most = 1000 // that a node returns at once

/** @type {Record<string, string>} */
const titles = {
  bump: 'Bump', batch: 'Batch', revert: 'Revert', reserve: 'Reservation', commit: 'Release', abandon: 'Abandoned',
  migrate: 'Import', apply: 'Apply', put: 'Edit', delete: 'Deletion',
}

export class History extends HTMLElement {
  #entity = ''
  #count = page
  /** The last revision that was read; -1 to begin again. */
  #revision = -1
  #loading = false
  /** Another object for each list that the user wants. */
  #wanted = {}
  #title = el('h2')
  #message = el('p', { class: 'empty', role: 'status' })
  #list = el('ol')
  #more = el('button', { type: 'button', hidden: true, onclick: () => this.#start(Math.min(this.#count * 4, most)) }, 'Show older')
  #update = () => this.#load()

  connectedCallback() {
    this.append(this.#title, this.#message, this.#list, this.#more)
    store.addEventListener('change', this.#update)
  }

  disconnectedCallback() {
    store.removeEventListener('change', this.#update)
  }

  /** @param {URLSearchParams} query of the address */
  show(query) {
    this.#entity = query.get('entity') ?? ''
    patch(this.#title, this.#entity
      ? [store.entities.get(this.#entity)?.displayName ?? this.#entity, el('a', { href: href('registry', { entity: this.#entity }) }, 'Details'),
          el('a', { href: href('history') }, 'History of all entities')]
      : 'History')
    this.#start(page)
  }

  /** Reads the newest transactions. @param {number} count */
  #start(count) {
    this.#count = count
    this.#revision = -1
    this.#wanted = {}
    this.#load()
  }

  /** Reads and checks the receipts that are new, at most twice a second. */
  async #load() {
    if (this.#loading || this.#revision >= store.revision) return
    this.#loading = true
    const wanted = this.#wanted
    const entity = this.#entity && `&entityId=${encodeURIComponent(this.#entity)}`
    const after = this.#revision > 0 ? `&after=${this.#revision}` : ''
    try {
      const { events, revision } = await api.json(api.path(`history?receipts=true&last=${this.#count}${entity}${after}`))
      const problems = await verify(events)
      if (wanted === this.#wanted) {
        const items = events.map((/** @type {any} */ event, /** @type {number} */ i) => this.#item(event, problems[i])).reverse()
        if (!after) this.#list.replaceChildren()
        this.#list.prepend(...items)
        while (this.#list.children.length > this.#count) this.#list.lastElementChild?.remove()
        this.#revision = revision
        this.#more.hidden = this.#list.children.length < this.#count || this.#count === most
        this.#message.textContent = this.#list.children.length > 0 ? '' : 'Nothing has changed yet.'
      }
    } catch (error) {
      this.#message.textContent = /** @type {Error} */ (error).message
    }
    if (after) await new Promise((resolve) => setTimeout(resolve, 500))
    this.#loading = false
    if (this.isConnected) this.#load()
  }

  /** @param {{payload: string}} receipt @param {string} fault */
  #item({ payload }, fault) {
    const { revision, kind, timestamp, actor, request, changes, reserved = [] } = JSON.parse(payload)
    /** @type {Change[]} */
    const moved = changes.length > 0 ? changes : reserved
    const first = moved.find((c) => c.entityId === this.#entity) ?? moved[0]
    const rest = moved.filter((c) => c !== first)
    const reasons = new Set([request, ...(request?.requests ?? [])].map((r) => r?.reason).filter(Boolean))
    const line = (/** @type {Change} */ c) => el('p', { class: 'change' },
      el('a', { href: href('registry', { entity: c.entityId }) }, c.displayName),
      el('span', { class: 'old', title: c.oldVersion ?? '' }, c.oldVersion ?? 'new'), el('span', { class: 'version' }, c.newVersion ?? 'deleted'))
    const open = () => patch(details, details.firstChild, rest.slice(0, 200).map(line), rest.length > 200 && `and ${rest.length - 200} more`)
    const details = el('details', { ontoggle: open }, el('summary', {}, `and ${rest.length} more`))
    return el('li', {},
      el('div', { class: 'who' }, when(timestamp), el('small', {}, actor)),
      el('div', { class: 'what' },
        el('p', {}, el('b', {}, titles[kind] ?? kind), ' ', [...reasons].join('; '), request?.ref && el('small', {}, ` ${request.ref}`)),
        first && line(first), rest.length > 0 && details),
      el('div', { class: 'proof' }, `revision ${revision}`, fault
        ? el('small', { class: fault.startsWith('The') && 'bad' }, fault)
        : el('small', { class: 'verified', title: 'This browser has checked the signature of the receipt' }, 'verified')))
  }
}
customElements.define('tes-history', History)
