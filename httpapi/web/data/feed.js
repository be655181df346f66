// Reads a page of the feed of releases, and arranges it: versions that were released together form one entry, and so do
// the build numbers between two of those.

import { api, queryString } from './api.js'
import { store } from './store.js'

/**
 * @typedef {import('../parts/releases.js').Release & {registryId: string, releaseTimestamp: string, scheme?: string,
 *   previousVersion?: string, step?: string, prerelease?: boolean}} Release
 * @typedef {{registry?: string, kind?: string, since?: string, page?: string}} Filter kind is "versions" or "builds"
 * @typedef {{key: string, time: string, builds: boolean, versions: Release[]}} Entry
 * @typedef {object} Feed
 * @property {Entry[]} entries newest first
 * @property {string} [next] the next page
 * @property {boolean} [moreBuilds] whether the period of the page has older build numbers than those that it lists
 */

const versionSchemes = 'semver,numeric,pep440,calver'
const buildSchemes = 'counter'
const pageSize = 100
const maxPageSize = 1000

/** @param {Record<string, any>} parameters @returns {Promise<{releases: Release[], next?: string}>} */
const read = (parameters) => api.json('/releases' + queryString({ initial: 'false', ...parameters }))

/** Identifies the versions that were released together. One transaction can record those of many dates. @param {Release} r */
const releaseKey = (r) => `${r.registryId}-${r.revision}-${r.releaseTimestamp}`

/** Returns the value of after that skips the rest of a version's millisecond and registry. No entity id sorts that high. @param {Release} r */
const cursor = (r) => [Date.parse(r.releaseTimestamp), r.registryId, '\uffff', ''].join(',')

/** Orders versions by time and registry, as the cluster does. @param {Release} a @param {Release} b */
function compare(a, b) {
  const olderBy = Date.parse(b.releaseTimestamp) - Date.parse(a.releaseTimestamp)
  if (olderBy !== 0 || a.registryId === b.registryId) return olderBy
  return a.registryId < b.registryId ? -1 : 1
}

/** Reads a page that does not end within a tie, such as one release, unless that tie fills the largest page. @param {Record<string, any>} parameters */
async function readWholeReleases(parameters) {
  for (const limit of [pageSize, maxPageSize]) {
    const page = await read({ ...parameters, details: true, limit })
    const last = page.releases.at(-1)
    if (!page.next || !last) return page
    const releases = page.releases.slice(0, page.releases.findIndex((r) => compare(r, last) === 0))
    if (releases.length > 0) return { releases, next: cursor(releases[releases.length - 1]) }
    if (limit === maxPageSize) return page
  }
  return { releases: [] }
}

/** Returns the id of the open registry, even before the store knows that of the default one. @returns {Promise<string>} */
const openRegistry = async () => api.registry || store.homeId || (await api.json('/version/health')).registryId

/**
 * Returns the versions that the open registry allocated during some transactions, for their steps and pre-release marks.
 * @param {{timestamp: number}[]} transactions @param {string} [entityId] @returns {Promise<Release[]>}
 */
export async function readSteps(transactions, entityId) {
  if (transactions.length === 0) return []
  const times = transactions.map((t) => t.timestamp)
  const registry = await openRegistry()
  const since = new Date(Math.min(...times)).toISOString()
  const after = [Math.max(...times) + 1, registry, '', ''].join(',')
  return (await read({ registry, entityId, since, after, state: 'all', scheme: versionSchemes, limit: maxPageSize })).releases
}

/**
 * Returns the versions of the open registry that have a ref, even if they were reverted.
 * @param {string} ref @param {string} [entityId] @returns {Promise<Release[]>}
 */
export async function readByRef(ref, entityId) {
  const registry = await openRegistry()
  return (await read({ registry, ref, entityId, state: 'all', details: true, limit: maxPageSize })).releases
}

/** Build numbers are read separately, so that any number of them leaves room for a page of releases. @param {Filter} filter @returns {Promise<Feed>} */
export async function readFeed({ registry, kind, since, page: after }) {
  if (kind === 'builds') {
    const { releases, next } = await read({ registry, since, after, scheme: buildSchemes, limit: maxPageSize })
    return { entries: entriesOf(releases), next }
  }
  const { releases, next } = await readWholeReleases({ registry, since, after, scheme: versionSchemes })
  if (kind === 'versions') return { entries: entriesOf(releases), next }
  const last = next ? releases.at(-1) : undefined
  const builds = await read({ registry, since: last?.releaseTimestamp ?? since, after, scheme: buildSchemes, limit: maxPageSize })
  const onThisPage = builds.releases.filter((build) => !last || compare(build, last) <= 0)
  const merged = [...releases, ...onThisPage].sort((a, b) => compare(a, b) || (b.revision ?? 0) - (a.revision ?? 0))
  return { entries: entriesOf(merged), next, moreBuilds: Boolean(builds.next) }
}

/** @param {Release[]} releases newest first @returns {Entry[]} */
function entriesOf(releases) {
  /** @type {Map<string, Entry>} */
  const entries = new Map()
  /** The entries for the build numbers of each entity since the last release. @type {Map<string, Entry>} */
  const runs = new Map()
  for (const r of releases) {
    const builds = r.scheme === buildSchemes
    const counter = `${r.registryId}-${r.entityId}`
    const key = builds ? `${counter}-${r.version}` : releaseKey(r)
    const entry = (builds ? runs.get(counter) : entries.get(key)) ?? { key, time: r.releaseTimestamp, builds, versions: [] }
    entry.versions.push(r)
    entries.set(entry.key, entry)
    if (builds) runs.set(counter, entry)
    else runs.clear()
  }
  return [...entries.values()]
}
