// One version: its notes, what it contains and requires, what contains it, and where it comes from.

import { api } from '../data/api.js'
import { isComponent, lastCorrection, pointOf } from '../data/products.js'
import { identify } from '../data/renames.js'
import { store } from '../data/store.js'
import { ContainedIn } from '../parts/contained-in.js'
import { columns, el, entityLink, externalLink, fact, href, patch, utc, when } from '../parts/dom.js'
import { markdown } from '../parts/markdown.js'
import { readRevert } from '../parts/receipts.js'
import { renameNotice, stateTag } from '../parts/releases.js'
import { commitLink, repositoryLink } from '../parts/source.js'
import { View } from '../parts/view.js'

/** @typedef {import('../parts/releases.js').Release} Release */
/** @typedef {import('../parts/receipts.js').Transaction} Revert */

/**
 * @typedef {{release?: Release, latestId?: string, revert?: Revert,
 *   correction?: import('../data/products.js').Correction}} Data
 */

/** @extends {View<Data>} */
export class VersionView extends View {
  showsNotes = true
  #title = el('div', { class: 'title' })
  #notices = el('div')
  #facts = el('dl')
  #details = el('div')
  #products = el('div')
  /** The version that #products is about. @type {string | undefined} */
  #searched

  constructor() {
    super()
    this.append(this.#title, this.status, this.#notices, el('div', { class: 'columns' }, this.#facts, el('div', {}, this.#details, this.#products)))
  }

  async load() {
    const { releases: [release] } = await api.get('releases', { entityId: this.query.entity, version: this.query.version, state: 'all', details: true, limit: 1 })
    if (!release) return {}
    const [{ id: latestId }, correction, revert] = await Promise.all([
      identify(release.entityId),
      release.corrected ? lastCorrection(release) : undefined,
      release.state === 'reverted' && release.revision > 0 ? readRevert(release.revision) : undefined])
    return { release, latestId, correction, revert }
  }

  render() {
    if (!this.dirty()) return
    const r = this.data?.release
    const entity = r?.entityId ?? this.query.entity ?? ''
    const version = r?.version ?? this.query.version // the URL may have only its start
    patch(this.#title, el('h2', {}, el('a', { href: href('entity', { entity }) }, store.name(entity))), el('span', { class: 'current' }, version),
      r && stateTag(r),
      el('div', { class: 'actions' }, el('a', { class: 'button', href: href('entity', { entity }) }, 'Versions and dependents')))
    const { latestId = entity } = this.data ?? {}
    patch(this.#notices, latestId !== entity && renameNotice(latestId), this.data?.revert && withdrawalNotice(this.data.revert))
    patch(this.#facts, r && facts(r))
    patch(this.#details, r ? [r.corrected && correctionNotice(this.data?.correction), contents(r), notes(r), requirements(r)] : this.data && el('p', { class: 'empty' }, 'There is no such version.'))
    this.#showProducts(r)
  }

  /** Starts another search for products if the URL has come to mean another version, or none. @param {Release} [release] */
  #showProducts(release) {
    const point = release && pointOf(release)
    if (point === this.#searched) return
    this.#searched = point
    this.#products.replaceChildren(release ? new ContainedIn(release) : '')
  }
}
customElements.define('tes-version', VersionView)

/** @param {Release} r */
function facts(r) {
  // If the ref is the commit, it appears once: as a link to the repository if there is one, and else to the history.
  const showsCommit = r.repository || r.commit !== r.ref
  const showsRef = !r.repository || r.commit !== r.ref
  const isUnreleased = r.state === 'reserved' || r.state === 'abandoned'
  return [
    fact(isUnreleased ? 'Allocated' : 'Released', r.releaseTimestamp && [utc(r.releaseTimestamp), ', ', when(Date.parse(r.releaseTimestamp))]),
    fact('Repository', r.repository && repositoryLink(r.repository)),
    fact('Commit', showsCommit && commitLink(r, 12)),
    fact('Ref', showsRef && r.ref && el('a', { class: 'ref', href: href('history', { ref: r.ref }) }, r.ref)),
    fact('Reason', r.reason && el('bdi', {}, r.reason)),
    fact('Tag', r.tag),
    fact('CI run', r.url && externalLink(r.url, r.url.replace(/^https?:\/\//, ''))),
    fact('Actor', r.actor),
    fact('Transaction', r.actor && el('a', { class: 'link', href: href('transaction', { revision: r.revision }) }, `revision ${r.revision}`)),
  ]
}

/** @param {Release} r */
const notes = (r) => (r.notes ? markdown(r.notes) : el('p', { class: 'notes quiet' }, 'The cluster has no notes for this version.'))

/** @param {Revert} revert */
const withdrawalNotice = ({ revision, actor, request: { reason } }) => el('p', { class: 'notice warn' },
  'This version was withdrawn in ', el('a', { class: 'link', href: href('transaction', { revision }) }, `revision ${revision}`),
  ` by ${actor}`, reason ? [': ', el('bdi', {}, reason)] : ', who gave no reason.')

/** @param {Data['correction']} correction is missing if the recent history no longer has it */
const correctionNotice = (correction) => el('p', { class: 'notice' }, 'These contents were corrected after the release',
  correction ? [', in ', el('a', { class: 'link', href: href('transaction', { revision: correction.revision }) }, `revision ${correction.revision}`),
    ` by ${correction.actor}: `, el('bdi', {}, correction.reason)] : '.')

/** @param {Release} r */
function contents({ requires = [] }) {
  const rows = requires.filter(isComponent).map(({ name, range }) => el('tr', {},
    el('th', { scope: 'row' }, entityLink(name, store.name(name))),
    el('td', {}, el('a', { class: 'link', href: href('version', { entity: name, version: range }), 'aria-label': `${name} ${range}` }, range))))
  return rows.length > 0 && el('table', { class: 'requires contents' }, columns('Contains', 'Version'), el('tbody', {}, rows))
}

/** @param {Release} r */
function requirements({ requires = [] }) {
  const rows = requires.filter((requirement) => !isComponent(requirement)).map(({ name, range, ecosystem }) =>
    el('tr', {}, el('th', { scope: 'row' }, name), el('td', {}, range || '*'), el('td', { class: 'quiet' }, ecosystem)))
  return rows.length > 0 && el('table', { class: 'requires' }, columns('Requires', 'Range', 'Ecosystem'), el('tbody', {}, rows))
}
