// The open reservations and the failed releases: versions that are allocated but not yet released.

import { api, queryString } from '../data/api.js'
import { all } from '../parts/choice.js'
import { el, href, patch, when } from '../parts/dom.js'
import { failureText, packagesOf, statusOf, statusTag } from '../parts/progress.js'
import { View } from '../parts/view.js'

/** @typedef {import('../parts/progress.js').Reservation & {registryId: string}} Reservation */
/** @typedef {{reservations: Reservation[], next?: string | number}} Page */

const limit = 100
const maxNames = 3 // on a card

/** @param {string} [registry] defaults to all; else it must be the open one @param {string} [after] @returns {Promise<Page>} */
export async function readUnfinished(registry, after) {
  if (!registry) return api.json('/reservations' + queryString({ limit, after }))
  const { reservations, next } = await api.get('reservations', { state: 'unfinished', limit, after })
  return { reservations: reservations.map((/** @type {Reservation} */ r) => ({ ...r, registryId: registry })), next }
}

/** Returns a card for each reservation: the failed ones first, and then the newest. @param {Reservation[]} reservations */
export function unfinishedCards(reservations, max = limit) {
  const failed = (/** @type {Reservation} */ r) => Number(statusOf(r) === 'failed')
  const sorted = reservations.toSorted((a, b) => failed(b) - failed(a) || b.since - a.since)
  return el('ul', { class: 'cards' }, sorted.slice(0, max).map(card))
}

/** @param {Reservation} r */
function card(r) {
  const packages = packagesOf(r)
  const failedFirst = packages.toSorted((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed'))
  const names = failedFirst.slice(0, maxNames).map((p, i) => [i > 0 && ', ', el('span', {}, `${p.displayName} ${p.newVersion}`)])
  const uploaded = packages.filter((p) => p.state === 'uploaded').length
  const status = statusOf(r)
  return el('li', { id: `reservation-${r.registryId}-${r.reservation}` },
    el('a', { class: `card ${status}`, href: href('release', { registry: r.registryId, reservation: r.reservation }) },
      el('div', { class: 'summary' }, statusTag(r), el('strong', { class: 'kind' }, r.registryId), el('small', {}, when(r.endedAt ?? r.since))),
      el('p', {}, names, packages.length > maxNames && ` and ${packages.length - maxNames} more`),
      r.release && el('div', { class: 'progress' }, el('progress', { max: packages.length, value: uploaded, 'aria-label': 'Reported uploads' }),
        el('small', {}, `${uploaded} of ${packages.length} uploads reported`)),
      el('small', {}, status === 'failed' ? failureText(r) : [`Started by ${r.actor}. `, el('bdi', {}, r.reason)])))
}

/** @extends {View<Page>} */
export class Reservations extends View {
  #list = el('div')

  constructor() {
    super()
    this.append(el('div', { class: 'title' }, el('h2', {}, 'Running and failed')), this.status, this.#list)
  }

  get across() {
    return this.query.registry === all
  }

  load() {
    return readUnfinished(this.across ? '' : this.query.registry, this.query.page)
  }

  render() {
    if (!this.data) return patch(this.#list)
    const { reservations, next } = this.data
    patch(this.#list,
      reservations.length === 0 ? el('p', { class: 'empty' }, 'No release is running, and none has failed.') : unfinishedCards(reservations),
      next && el('div', { class: 'actions pager' }, el('a', { class: 'button', href: this.href({ page: next }) }, 'More')))
  }
}
customElements.define('tes-reservations', Reservations)
