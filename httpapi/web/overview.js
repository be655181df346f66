// All registries at a glance: the releases that are running or have failed, and the latest ones.

import { api, queryString } from './api.js'
import { el, href, patch, refLink, tag, utc, when } from './dom.js'
import { summaryOf, versionHref } from './releases.js'
import { commitLink, progress } from './source.js'
import { View } from './view.js'

/** @typedef {import('./releases.js').Release & {registryId: string, releaseTimestamp: string}} Release */
/** @typedef {import('./reservations.js').Reservation & {registryId: string}} Reservation */
/** @typedef {{releases: Release[], next?: string, unfinished: Reservation[], moreUnfinished: boolean}} Data */

const maxUnfinished = 50
const maxVersions = 6 // in a row

/** @extends {View<Data>} */
export class Overview extends View {
  #unfinished = el('section', { 'aria-label': 'Running and failed' })
  #latest = el('div')

  constructor() {
    super()
    const since = this.input('since', { placeholder: 'Since YYYY-MM-DD', 'aria-label': 'Since' }, 'onchange')
    this.append(this.#unfinished,
      el('section', { 'aria-label': 'Latest releases' },
        el('div', { class: 'title' }, el('h2', {}, 'Latest releases'), el('div', { class: 'actions' }, since)), this.status, this.#latest))
  }

  get across() {
    return true
  }

  async load() {
    const { since, page } = this.query
    const [latest, unfinished] = await Promise.all([
      api.json('/releases' + queryString({ since, after: page, details: true, initial: 'false' })),
      api.json('/reservations' + queryString({ limit: maxUnfinished })),
    ])
    return { ...latest, unfinished: unfinished.reservations, moreUnfinished: Boolean(unfinished.next) }
  }

  render() {
    if (!this.dirty()) return
    const { releases = [], next, unfinished = [], moreUnfinished } = this.data ?? {}
    const { since, page } = this.query
    this.#unfinished.hidden = unfinished.length === 0
    patch(this.#unfinished, el('div', { class: 'title' }, el('h2', {}, 'Running and failed')),
      el('ol', { class: 'feed' }, unfinished.toSorted((a, b) => b.since - a.since).map(unfinishedRow)),
      moreUnfinished && el('p', { class: 'quiet' }, 'There are more; ', el('code', {}, 'tesd reservations -A'), ' lists them all.'))

    const none = since || page ? 'No releases in this period.' : ['Nothing has been released yet. In a checkout, run ', el('code', {}, 'tesd publish'), '.']
    const days = Map.groupBy(releases, (r) => r.releaseTimestamp.slice(0, 10))
    patch(this.#latest,
      this.data && releases.length === 0 && el('p', { class: 'empty' }, none),
      Array.from(days, ([day, list]) => [
        el('h3', { class: 'day', id: `day-${day}` }, dayTitle(day)),
        el('ol', { class: 'feed', id: `releases-${day}` }, Array.from(Map.groupBy(list, releaseKey), ([key, versions]) => releaseRow(key, versions)))]),
      el('div', { class: 'actions pager' }, page && el('a', { class: 'button', href: this.href({ page: '' }) }, 'Newest'),
        next && el('a', { class: 'button', href: this.href({ page: next }) }, 'Older')))
  }
}
customElements.define('tes-overview', Overview)

/** @param {string} day */
const dayTitle = (day) => new Date(day).toLocaleDateString('en', { weekday: 'long', year: 'numeric', month: 'long', day: 'numeric', timeZone: 'UTC' })

/** Identifies the versions that were released together. One transaction can record those of many dates. @param {Release} r */
const releaseKey = (r) => `${r.registryId}-${r.revision}-${r.releaseTimestamp}`

/** @param {string} registry */
const registryLink = (registry) => el('a', { class: 'kind', href: href('registry', { registry }) }, registry)

/** @param {number} count of all versions @param {string} link */
const more = (count, link) => count > maxVersions && el('a', { class: 'quiet', href: link }, `and ${count - maxVersions} more`)

/** @param {string} key @param {Release[]} versions */
function releaseRow(key, versions) {
  const [first] = versions
  const registry = first.registryId
  const named = versions.toSorted((a, b) => Number(Boolean(a.cause)) - Number(Boolean(b.cause)))
  return el('li', { id: `release-${key}` },
    el('div', { class: 'where' }, registryLink(registry), el('small', {}, utc(first.releaseTimestamp).slice(11))),
    el('div', { class: 'what' },
      named.slice(0, maxVersions).map((r) => el('div', { class: 'released' },
        el('span', { class: 'name' }, el('a', { href: href('entity', { registry, entity: r.entityId }) }, r.entityId), ' ',
          el('a', { class: 'version', href: versionHref(r) }, r.version)),
        el('div', {}, summaryOf(r)))),
      more(versions.length, href('transaction', { registry, revision: first.revision }))),
    el('div', { class: 'proof' }, commitLink(first) || refLink(first.ref, registry)))
}

/** @param {Reservation} r */
function unfinishedRow(r) {
  const registry = r.registryId
  const uploaded = new Set(r.release?.uploads?.map((upload) => upload.entityId))
  return el('li', { id: `reservation-${registry}-${r.reservation}` },
    el('div', { class: 'where' }, registryLink(registry), el('small', {}, when(r.since), ' by ', r.actor)),
    el('div', { class: 'what' },
      r.reserved.slice(0, maxVersions).map((c) => el('div', { class: 'reserved' },
        el('a', { href: href('entity', { registry, entity: c.entityId }) }, c.entityId), ' ',
        el('span', { class: 'version' }, c.newVersion), ' ', tag(uploaded.has(c.entityId) && 'uploaded'))),
      more(r.reserved.length, href('transaction', { registry, revision: r.reservation }))),
    el('div', { class: 'proof' }, progress(r),
      el('small', {}, el('a', { href: href('reservations', { registry }) }, `reservation ${r.reservation}`),
        r.release && [' · ', r.release.source.branch && [el('bdi', {}, r.release.source.branch), ' '], commitLink(r.release.source)])))
}
