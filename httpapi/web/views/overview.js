// The start page: the releases that are running or have failed, and the feed of finished ones.

import { abridge, causesFirst, isBreaking } from '../data/causes.js'
import { readFeed } from '../data/feed.js'
import { startOf } from '../data/points.js'
import { store } from '../data/store.js'
import { becauseOf } from '../parts/changes.js'
import { all } from '../parts/choice.js'
import { count, el, href, patch, refLink, tag, utc } from '../parts/dom.js'
import { dependsOnLeases } from '../parts/progress.js'
import { summaryOf, versionHref } from '../parts/releases.js'
import { commitLink } from '../parts/source.js'
import { View } from '../parts/view.js'
import { readUnfinished, unfinishedCards } from './reservations.js'

/** @typedef {import('../data/feed.js').Release} Release */
/** @typedef {import('../data/feed.js').Entry} Entry */
/** @typedef {{feed: import('../data/feed.js').Feed, unfinished: import('./reservations.js').Reservation[]}} Data */

const maxUnfinished = 4 // cards
const minLines = 6 // of a release that is not expanded
const maxLines = 12 // if it has that many causes
const kinds = { '': 'All', versions: 'Versions', builds: 'Build numbers' }

/** @extends {View<Data>} */
export class Overview extends View {
  showsNotes = true
  #unfinished = el('section', { class: 'unfinished', 'aria-label': 'Running and failed', hidden: true })
  #kinds = el('div', { class: 'choice', role: 'group', 'aria-label': 'Kind' })
  #latest = el('div')
  /** The keys of the releases that show all their versions. @type {Set<string>} */
  #expanded = new Set()
  /** The generation of the names that the feed shows. */
  #namesGeneration = 0

  constructor() {
    super()
    const since = this.input('since', { placeholder: 'Since YYYY-MM-DD', 'aria-label': 'Since' }, 'onchange')
    this.append(this.#unfinished,
      el('section', { 'aria-label': 'Latest releases' },
        el('div', { class: 'title' }, el('h2', {}, 'Latest releases'), el('div', { class: 'actions' }, this.#kinds, since)), this.status, this.#latest))
  }

  get across() {
    return this.query.registry === all
  }

  get showsLeases() {
    return Boolean(this.data?.unfinished.some(dependsOnLeases))
  }

  async load() {
    const registry = this.across ? '' : this.query.registry
    const since = startOf(this.query.since)
    const [feed, unfinished] = await Promise.all([readFeed({ ...this.query, registry, since }), readUnfinished(registry)])
    return { feed, unfinished }
  }

  render() {
    patch(this.#kinds, Object.entries(kinds).map(([kind, title]) =>
      el('button', { 'aria-pressed': String(kind === (this.query.kind ?? '')), onclick: () => this.set({ kind, page: '' }) }, title)))
    if (!this.dirty() && this.#namesGeneration === store.namesGeneration) return
    this.#namesGeneration = store.namesGeneration
    if (this.data) this.#renderUnfinished(this.data.unfinished)
    this.#renderFeed()
  }

  /** @param {Data['unfinished']} reservations */
  #renderUnfinished(reservations) {
    const more = reservations.length > maxUnfinished
    this.#unfinished.hidden = reservations.length === 0
    patch(this.#unfinished,
      el('div', { class: 'title' }, el('h2', {}, 'Running and failed'),
        more && el('div', { class: 'actions' }, el('a', { class: 'button', href: href('reservations', { registry: this.query.registry }) }, 'Show all'))),
      unfinishedCards(reservations.slice(0, maxUnfinished)))
  }

  #renderFeed() {
    if (!this.data) return patch(this.#latest)
    const { entries, next, moreBuilds } = this.data.feed
    const days = Map.groupBy(entries, (entry) => entry.time.slice(0, 10))
    patch(this.#latest,
      moreBuilds && el('p', { class: 'notice' }, 'Only the latest build numbers of this period are listed. ',
        el('a', { class: 'link', href: this.href({ kind: 'builds' }) }, 'Show only build numbers, which go further back')),
      entries.length === 0 && el('p', { class: 'empty' }, this.#whyEmpty()),
      Array.from(days, ([day, list]) => [
        el('h3', { class: 'day', id: `day-${day}` }, dayTitle(day)),
        el('ol', { class: 'feed', id: `releases-${day}` }, list.map((entry) => (entry.builds ? buildsRow(entry) : this.#releaseRow(entry))))]),
      this.pager(next))
  }

  #whyEmpty() {
    const { since, page, kind } = this.query
    if (since || page) return 'No releases in this period.'
    if (kind === 'builds') return 'No build numbers. They are the versions of entities that use the counter scheme.'
    return [kind ? 'No versions have' : 'Nothing has', ' been released yet. Bump an entity, or in a checkout run ', el('code', {}, 'tesd publish'), '.']
  }

  /** @param {Entry} entry */
  #releaseRow({ key, versions }) {
    const ordered = causesFirst(versions)
    const shown = this.#expanded.has(key) ? ordered : abridge(ordered, minLines, maxLines)
    const breaking = (/** @type {typeof ordered} */ lines) => lines.filter(({ release }) => isBreaking(release)).length
    const hiddenBreaking = breaking(ordered) - breaking(shown)
    const expand = () => {
      this.#expanded.add(key)
      this.#renderFeed()
    }
    const first = ordered[0].release
    const severalCauses = ordered.filter(({ follows }) => !follows).length > 1
    return row(`release-${key}`, breaking(ordered) > 0 ? 'breaking' : '', first, [
      shown.map((line) => versionLine(line, severalCauses)),
      shown.length < ordered.length && el('button', { class: 'more', onclick: expand },
        `Show ${ordered.length - shown.length} more`, hiddenBreaking > 0 && `, ${hiddenBreaking} of them breaking`)])
  }
}
customElements.define('tes-overview', Overview)

/** @param {string} day */
const dayTitle = (day) => new Date(day).toLocaleDateString('en', { weekday: 'long', year: 'numeric', month: 'long', day: 'numeric', timeZone: 'UTC' })

/** @param {string} id @param {string} kind @param {Release} first @param {any} content */
const row = (id, kind, first, content) => el('li', { id, class: kind },
  el('div', { class: 'where' }, el('a', { class: 'kind', href: href('releases', { registry: first.registryId }) }, first.registryId),
    el('small', {}, utc(first.releaseTimestamp).slice(11), ' ', commitLink(first) || refLink(first.ref, first.registryId))),
  el('div', { class: 'what' }, content))

/** @param {Release} r */
const entityName = ({ registryId, entityId }) =>
  el('a', { class: 'name', href: href('entity', { registry: registryId, entity: entityId }), title: entityId }, store.nameIn(registryId, entityId))

/** @param {string | undefined} old @param {Release} r */
const step = (old, r) => [old && el('span', { class: 'old' }, `${old} → `), el('a', { class: 'version', href: versionHref(r) }, r.version)]

/** Says why a version was released. The line of its cause has the reason. @param {Release} r */
const why = (r) => (r.cause && !r.notes ? becauseOf(store.nameIn(r.registryId, r.cause)) : summaryOf(r))

/** Names the versions of the same release that a version follows. @param {Release} r @param {Release[]} causes */
function causeText(r, causes) {
  if (r.cause) return becauseOf(store.nameIn(r.registryId, r.cause))
  return el('small', {}, 'depends on ', el('bdi', {}, causes.map((cause) => store.nameIn(r.registryId, cause.entityId)).join(', ')))
}

/** @param {import('../data/causes.js').Line} line @param {boolean} severalCauses if so, indenting a line does not say what it follows */
const versionLine = ({ release: r, causes, follows }, severalCauses) => el('div', { class: follows ? 'released follows' : 'released' },
  entityName(r),
  el('span', { class: 'step' }, step(r.previousVersion, r)),
  el('div', { class: 'why' }, tag(isBreaking(r) && 'breaking', 'bad'), tag(r.prerelease && 'pre-release', 'warn'), ' ', why(r)),
  follows && severalCauses && r.notes && el('div', { class: 'cause' }, causeText(r, causes)))

/** @param {Entry} entry */
function buildsRow({ key, versions }) {
  const newest = versions[0]
  const oldest = versions[versions.length - 1]
  return row(`builds-${key}`, 'builds', newest, el('div', { class: 'released' },
    entityName(newest),
    el('span', { class: 'step' }, step(oldest.previousVersion, newest)),
    el('div', { class: 'why' }, count(versions.length, 'build'), versions.length > 1 && ` since ${utc(oldest.releaseTimestamp)}`)))
}
