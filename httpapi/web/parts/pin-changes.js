// The differences between two versions of an entity, including those in the contents of a product.

import { store } from '../data/store.js'
import { columns, count, el, entityLink, tag } from './dom.js'
import { stateTag, summaryOf, versionHref } from './releases.js'

/** @typedef {import('../data/products.js').PinChange} PinChange */
/** @typedef {import('../data/products.js').VersionComparison} VersionComparison */

/** Says how many components have changed, and whether any may have lost something. @param {VersionComparison} comparison */
export function pinSummary({ changes, lacking, truncated }) {
  const components = changes.slice(1)
  const nested = components.filter((c) => c.via).length
  const missing = changes.filter((c) => c.missing).map((c) => store.name(c.entityId))
  return [
    !lacking && `${count(components.length - nested, 'component')} changed in the contents`, nested > 0 && `, and ${nested} inside nested products`,
    missing.length > 0 && el('small', { class: 'warn' }, 'The new version may lack changes that the old one had in ',
      el('bdi', {}, [...new Set(missing)].join(', ')), '. Check that they were merged, or dropped on purpose.'),
    truncated && el('small', { class: 'warn' }, 'The result is incomplete, because there is too much to list. Compare versions that are closer to each other.'),
  ]
}

/** @param {VersionComparison} comparison */
export function pinTable({ changes }) {
  const rows = changes
    .filter((change) => !changes.some((other) => isRelocation(change, other)))
    .map((change) => row(change, changes.filter((other) => isRelocation(other, change))))
  return rows.length > 0 && el('table', { class: 'pins' }, columns('Name', 'Versions', 'Changes'), el('tbody', {}, rows))
}

/**
 * Reports whether two changes remove a component from one part of a product, and add it to another.
 * @param {PinChange} removed @param {PinChange} added
 */
const isRelocation = (removed, added) => !removed.newVersion && !added.oldVersion && removed.entityId === added.entityId

/** @param {PinChange} removed */
const movedFrom = ({ entityId, via = [], oldVersion }) => el('small', {}, `moved from ${[...via, entityId].join(' › ')} ${oldVersion}`)

/** @param {string} entityId @param {string} version */
const versionLink = (entityId, version) => el('a', { class: 'link', href: versionHref({ entityId, version }) }, version)

/** @param {import('./releases.js').Release} r */
const note = (r) => [versionLink(r.entityId, r.version), ' ', summaryOf(r)]

/** @param {PinChange} change @param {PinChange[]} origins the places that the component has moved from */
function row({ entityId, oldEntityId, via, oldVersion, newVersion, releases = [], missing = [], partial = [], later, lacking = [] }, origins) {
  return el('tr', {},
    el('th', { scope: 'row' }, entityLink(entityId, store.name(entityId)),
      via && el('small', {}, `in ${via.join(' › ')}`),
      oldEntityId && el('small', {}, `${oldVersion} as ${oldEntityId}`)), // not "formerly": in a rollback, this is the newer id
    el('td', {}, oldVersion ? versionLink(oldEntityId ?? entityId, oldVersion) : origins.length === 0 && tag('added'),
      oldVersion && newVersion ? ' → ' : ' ',
      newVersion ? versionLink(entityId, newVersion) : tag('removed'),
      releases[0]?.state === 'reverted' && [' ', stateTag(releases[0])],
      origins.map(movedFrom)),
    el('td', { class: 'reason' },
      missing.map((r) => el('p', { class: 'warn' }, 'May no longer include ', note(r))),
      releases.filter((r) => r.notes || r.reason || r.version !== newVersion).map((r) =>
        partial.includes(r.version) ? el('p', { class: 'warn' }, 'May be only partly included: ', note(r)) : el('p', {}, note(r))),
      lacking.map((side) => el('p', { class: 'warn' }, `${side} has no stored contents, so the changes inside it are not listed.`)),
      later && el('small', {}, `Left out: ${later.join(', ')} (may not be included in ${newVersion}).`)))
}
