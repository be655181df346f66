// The open reservations: versions that are allocated but not yet released.

import { api } from './api.js'
import { columns, copyButtons, el, patch, when } from './dom.js'
import { store } from './store.js'

/** @typedef {{reservation: number, actor: string, reason: string, ref: string, since: number, reserved: import('./store.js').Change[]}} Reservation */

const most = 100 // that are shown

export class Reservations extends HTMLElement {
  /** @type {Reservation[]} */
  #open = []
  #more = false
  #problem = 'Loading …'
  #revision = -1
  #loading = false
  #dialog = el('dialog', { 'aria-labelledby': 'end-title' })
  #list = el('div')
  #update = () => this.#load()

  connectedCallback() {
    this.append(el('h2', {}, 'Open reservations'), this.#list, this.#dialog)
    store.addEventListener('change', this.#update)
  }

  disconnectedCallback() {
    store.removeEventListener('change', this.#update)
  }

  show() {
    this.#revision = -1
    this.#load()
  }

  /** Reads the list again if the registry has changed, at most twice a second. */
  async #load() {
    if (this.#loading || this.#revision === store.revision) return
    this.#loading = true
    this.#revision = store.revision
    try {
      const { reservations, next } = await api.json(api.path(`reservations?limit=${most}`))
      this.#open = reservations
      this.#more = next !== undefined
      this.#problem = ''
    } catch (error) {
      this.#problem = /** @type {Error} */ (error).message
    }
    this.#show()
    await new Promise((resolve) => setTimeout(resolve, 500))
    this.#loading = false
    if (this.isConnected) this.#load()
  }

  #show() {
    const none = ['None. ', el('code', {}, 'tesd release'), ' reserves versions, publishes them, and then makes them current.']
    patch(this.#list,
      this.#problem || this.#open.length === 0 ? el('p', { class: 'empty' }, this.#problem || none)
        : el('table', {}, columns('Name', 'Version', 'Since', 'Reason', 'End'), el('tbody', {}, this.#open.map((r) => this.#row(r)))),
      this.#more && el('p', { class: 'quiet' }, `These are the ${most} oldest. `, el('code', {}, 'tesd reservations'), ' shows all.'))
  }

  /** @param {Reservation} r */
  #row(r) {
    const [first, ...rest] = r.reserved
    return el('tr', { id: `reservation-${r.reservation}` },
      el('th', { scope: 'row' }, first.displayName, el('small', {}, rest.length > 0 ? `and ${rest.length} more` : first.entityId)),
      el('td', { class: 'version' }, first.newVersion),
      el('td', { class: 'since' }, when(r.since), el('small', {}, r.actor)),
      el('td', { class: 'reason' }, r.reason, el('small', {}, r.ref)),
      el('td', { class: 'end' }, el('div', { class: 'actions' },
        el('button', { type: 'button', onclick: () => this.#confirm(r, 'commit') }, 'Commit'),
        el('button', { type: 'button', onclick: () => this.#confirm(r, 'abandon') }, 'Abandon'))))
  }

  /** Says what a commit or an abandon does, and does it if the user wants that. @param {Reservation} r @param {'commit' | 'abandon'} verb */
  #confirm(r, verb) {
    const commits = verb === 'commit'
    const name = `${r.reserved[0].displayName} ${r.reserved[0].newVersion}`
    const route = `reservations/${r.reservation}/${verb}`
    const reuse = el('input', { type: 'checkbox', id: 'reuse', onchange: () => show() })
    const problem = el('p', { class: 'bad', role: 'status' })
    const actions = el('div', { class: 'actions' })
    const send = async () => {
      try {
        await api.write(route, reuse.checked ? { reuse: true } : {})
        this.#dialog.close()
        this.show()
      } catch (error) {
        problem.textContent = /** @type {Error} */ (error).message
      }
    }
    const show = () => patch(actions,
      el('button', { type: 'button', class: 'main', onclick: send }, commits ? 'Commit' : 'Abandon'),
      copyButtons(`${verb} ${r.reservation}${reuse.checked ? ' --reuse' : ''}`, route, reuse.checked ? { reuse: true } : {}),
      el('button', { type: 'button', onclick: () => this.#dialog.close() }, 'Cancel'))
    show()
    this.#dialog.replaceChildren(
      el('h2', { id: 'end-title' }, commits ? `Commit ${name}?` : `Abandon ${name}?`),
      el('p', {}, commits ? 'Commit when it is published. Entities that have a higher version by now keep it.'
        : 'Abandon when the release has failed. The number stays allocated, and a commit is still possible.',
        r.reserved.length > 1 && ` This also holds for ${r.reserved.length - 1} more.`),
      commits ? '' : el('label', { class: 'check', for: 'reuse' }, reuse, 'Nothing was published: allow the versions to be reused'),
      problem, actions)
    this.#dialog.showModal()
  }
}
customElements.define('tes-reservations', Reservations)
