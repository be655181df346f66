// The open reservations and the failed releases: versions that are allocated but not yet released.

import { api, newKey } from './api.js'
import { copyButtons } from './command.js'
import { columns, el, entities, href, patch, refLink, when } from './dom.js'
import { progress } from './source.js'
import { store } from './store.js'
import { View } from './view.js'

/**
 * @typedef {{reservation: number, transactionId?: string, actor: string, reason: string, ref: string, since: number,
 *   reserved: import('./store.js').Change[], state: string,
 *   release?: {source: {repository?: string, branch?: string, commit: string}, uploads?: {entityId: string}[]}}} Reservation
 */

const limit = 100

/** @typedef {{reservations: Reservation[], next?: number}} Data */

/** @extends {View<Data>} */
export class Reservations extends View {
  #dialog = el('dialog', { 'aria-labelledby': 'end-title' })
  #list = el('div')

  constructor() {
    super()
    this.append(el('div', { class: 'title' }, el('h2', {}, 'Open reservations and failed releases')), this.status, this.#list, this.#dialog)
  }

  disconnectedCallback() {
    super.disconnectedCallback()
    this.#dialog.close()
  }

  load() {
    return api.get('reservations', { state: 'unfinished', limit, after: this.query.page })
  }

  render() {
    if (!this.data) return
    const { reservations, next } = this.data
    const none = ['None. ', el('code', {}, 'tesd release'), ' holds a reservation while it publishes.']
    patch(this.#list,
      reservations.length === 0 ? el('p', { class: 'empty' }, none)
        : el('table', {}, columns('Name', 'Version', 'Since', 'Reason', 'Links'), el('tbody', {}, reservations.map((r) => this.#row(r)))),
      next && el('div', { class: 'actions pager' }, el('a', { class: 'button', href: this.href({ page: next }) }, 'Newer')))
  }

  /** @param {Reservation} r */
  #row(r) {
    const [first, ...rest] = r.reserved
    return el('tr', { id: `reservation-${r.reservation}` },
      el('th', { scope: 'row' }, el('a', { href: href('transaction', { revision: r.reservation }) }, first.displayName),
        el('small', {}, `reservation ${r.reservation}`, rest.length > 0 && `, with ${rest.length} more`)),
      el('td', { class: 'version' }, first.newVersion),
      el('td', { class: 'since' }, when(r.since), el('small', {}, r.actor)),
      el('td', { class: 'reason' }, r.release ? progress(r) : r.reason, el('small', {}, refLink(r.ref))),
      el('td', { class: 'end' }, this.#waysToEnd(r)))
  }

  /** Only "tesd publish" commits its releases, because it also uploads what is missing and creates the tags. @param {Reservation} r */
  #waysToEnd(r) {
    if (r.state !== 'open') return el('small', {}, 'To finish it, run ', el('code', {}, 'tesd publish'), ' again.')
    return store.mayBump([r.reserved[0].entityId]) && el('div', { class: 'actions' },
      !r.release && el('button', { type: 'button', onclick: () => this.#confirm(r, 'commit') }, 'Commit'),
      el('button', { type: 'button', onclick: () => this.#confirm(r, 'abandon') }, 'Abandon'))
  }

  /** Asks for confirmation, and then ends a reservation. @param {Reservation} r @param {'commit' | 'abandon'} verb */
  #confirm(r, verb) {
    const commits = verb === 'commit'
    const label = commits ? 'Commit' : 'Abandon'
    const [first] = r.reserved
    const route = `reservations/${r.reservation}/${verb}`
    const reuse = el('input', { type: 'checkbox', id: 'reuse', onchange: () => show() })
    const problem = el('p', { class: 'bad', role: 'status' })
    const actions = el('div', { class: 'actions' })
    const flags = () => (reuse.checked ? { reuse: true } : {})
    /** A restored cluster can assign this number to another reservation. @type {Record<string, string>} */
    const identity = r.transactionId ? { 'Tes-Reservation-Id': r.transactionId } : {}
    const send = async () => {
      try {
        await api.json(api.path(route), flags(), { 'Idempotency-Key': newKey(), ...identity })
        this.#dialog.close()
        this.closest('main')?.focus() // the button that opened the dialog disappears with its row
      } catch (error) {
        patch(problem, /** @type {Error} */ (error).message)
      }
    }
    const show = () => patch(actions,
      el('button', { type: 'button', class: 'main', onclick: send }, label),
      copyButtons({ route, body: flags(), args: [verb, String(r.reservation)], flags: flags() }, identity),
      el('button', { type: 'button', onclick: () => this.#dialog.close() }, 'Cancel'))
    show()
    this.#dialog.replaceChildren(
      el('h2', { id: 'end-title' }, `${label} `, el('bdi', {}, first.displayName), ` ${first.newVersion}?`),
      el('p', {}, commits ? 'Commit once the release is published. Entities that already have a higher version keep it.'
        : 'Abandon a release that has failed. Its versions stay allocated, and it can still be committed.',
        r.reserved.length > 1 && ` The reservation covers ${entities(r.reserved.length)}.`),
      commits ? '' : el('label', { class: 'check' }, reuse, 'Nothing was published: allow the versions to be reused'),
      problem, actions)
    this.#dialog.showModal()
  }
}
customElements.define('tes-reservations', Reservations)
