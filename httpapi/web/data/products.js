// Questions about the contents of products. The cluster computes the answers, so they agree with those of the command line.

import { api, APIError } from './api.js'
import { identify } from './renames.js'

/**
 * @typedef {import('../parts/releases.js').Release} Release
 * @typedef {{entityId: string, version: string}} Pin
 * @typedef {Release & {path?: Pin[], paths?: Pin[][], morePaths?: boolean, labels?: Record<string, string>, current?: boolean, doubt?: string}} Hit
 *   path leads from one of its pins to the component, or to the cause of the doubt; paths has all ways to the component, up to a limit
 * @typedef {{releases: Hit[], unknown: Hit[], next?: string}} Containing unknown has the versions that the search cannot judge, and withdrawn matches
 */

/**
 * @typedef {object} PinChange
 * @property {string} entityId
 * @property {string} [oldEntityId] if the entity was renamed between the two versions
 * @property {string[]} [via] the nested products that it is in, outermost first
 * @property {string | null} oldVersion
 * @property {string | null} newVersion
 * @property {Release[]} [releases] the versions that only the new side has
 * @property {Release[]} [missing] the versions that only the old side has, such as a lost hotfix
 * @property {string[]} [partial] the versions in releases that may be only partly included
 * @property {string[]} [later] the versions in between that neither side has
 * @property {string[]} [lacking] the sides of a nested product that have no contents
 */

/**
 * @typedef {object} VersionComparison
 * @property {PinChange[]} changes the first is that of the entity itself
 * @property {string[]} [lacking] the sides that have no contents; changes then has no components
 * @property {boolean} [truncated]
 * @property {import('../parts/receipts.js').Jump[]} [jumps]
 */

const hitsPerPage = 200

/** A product stores its contents as requirements: an entity of the same registry, and one exact version. @param {{ecosystem: string}} requirement */
export const isComponent = ({ ecosystem }) => ecosystem === 'tesd'

/** @param {Release | undefined} release with its details */
export const hasContents = (release) => release?.requires?.some(isComponent) ?? false

/** @param {Pin} pin */
export const pointOf = ({ entityId, version }) => `${entityId}@${version}`

/** Returns the version that a point such as shop@4.1.0 names, if it names one. @param {string} [point] @returns {Promise<Release | undefined>} */
export async function releaseAt(point = '') {
  const [, entityId, version] = /^(.+)@(.+)$/.exec(point) ?? []
  if (!version) return undefined
  const page = await api.get('releases', { entityId, version, state: 'all', details: true, limit: 1 }).catch((error) => {
    if (!(error instanceof APIError && error.rejected)) throw error // else reading the registry at that point reports the error
  })
  return page?.releases[0]
}

/** @typedef {{revision: number, timestamp: number, actor: string, reason: string}} Correction */

/**
 * Returns the last correction of a version's contents, if the recent history of its product has it.
 * @param {Release} release @returns {Promise<Correction | undefined>}
 */
export async function lastCorrection({ entityId, version }) {
  const { events } = await api.get('history', { entityId, last: 1000 })
  return events.findLast((/** @type {any} */ e) => e.kind === 'contents' && e.reason && e.allocated[0].newVersion === version)
}

/**
 * Compares two versions, and their contents if both have some. It returns undefined unless they belong to one entity, under any of its ids.
 * @param {Release} from @param {Release} to @returns {Promise<VersionComparison | undefined>}
 */
export async function compareVersions(from, to) {
  const result = await api.get('compare', { from: pointOf(from), to: pointOf(to), details: true })
  if (result.unrelated) return undefined
  return result.own ? { ...result, changes: [result.own] } : result
}

/**
 * Returns a constraint that matches only one version. =1.4 would also match 1.4.1, so this is =1.4.0 in semver, and ==1.4 in the
 * other schemes.
 * @param {Pin} pin
 */
async function exactConstraint({ entityId, version }) {
  const inSemver = '=' + version.replace(/[\d.]+/, (numbers) => `${numbers}.0.0`.split('.', 3).join('.'))
  const inOthers = `==${version}`
  const { entity } = await identify(entityId)
  if (entity) return entity.scheme ? inOthers : inSemver // responses omit the default scheme
  try { // no route returns the scheme of a deleted entity, but only semver rejects ==
    await api.get('releases', { entityId, range: inOthers, limit: 1 })
    return inOthers
  } catch (error) {
    if (!(error instanceof APIError && error.rejected)) throw error
    return inSemver
  }
}

/**
 * Searches for the released versions that contain a version, at any depth. The result has next if the search is incomplete.
 * @param {Pin} component @param {number} pages the most that are read @returns {Promise<Containing>}
 */
export async function readContaining({ entityId, version }, pages) {
  const component = `${entityId}@${await exactConstraint({ entityId, version })}`
  /** @type {Containing} */
  const found = { releases: [], unknown: [] }
  for (let read = 0; read < pages; read++) {
    const page = await api.get('containing', { component, limit: hitsPerPage, after: found.next })
    found.releases.push(...page.releases)
    found.unknown.push(...page.unknown)
    found.next = page.next
    if (!page.next) break
  }
  return found
}
