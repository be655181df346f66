// What a version requires and who requires it, across all registries.

import { api, queryString } from '../data/api.js'
import { el, href } from './dom.js'

/**
 * @typedef {{ecosystem: string, name: string, range: string}} Requirement
 * @typedef {{registryId: string, entityId: string, version: string}} Current the current version of an entity
 * @typedef {Requirement & {accepts?: boolean, provider?: Current, providers?: Current[]}} Resolved providers replaces the
 *   other two if several registries provide the package
 * @typedef {Resolved & Current} Dependent
 */

const valuesPerRequest = 25

/**
 * Returns the current versions that require some packages.
 * @param {'name' | 'provider'} by what the values are: names of packages, or keys of the entities that provide them
 * @param {string[]} values @param {Record<string, string>} [filter]
 */
export async function search(by, values, filter = {}) {
  /** @type {Dependent[]} */
  const found = []
  const distinct = [...new Set(values)]
  for (let i = 0; i < distinct.length; i += valuesPerRequest) {
    const list = distinct.slice(i, i + valuesPerRequest).join(',')
    for (let after = ''; ;) {
      const page = await api.json('/dependents' + queryString({ [by]: list, after, ...filter }))
      found.push(...page.dependents)
      if (!page.next) break
      after = page.next
    }
  }
  return found
}

/** Returns the entities that a requirement may mean. @param {Resolved} requirement */
export const providersOf = ({ provider, providers = [] }) => (provider ? [provider] : providers)

/** @param {Resolved} requirement */
export const isBehind = ({ accepts }) => accepts === false

/**
 * Returns the requirements of an entity's current version: those that are behind, then those in the cluster, then the rest.
 * @param {string} registryId @param {string} entityId @param {string[]} names of the packages that it may require
 */
export async function requirementsOf(registryId, entityId, names) {
  const rank = (/** @type {Resolved} */ r) => (isBehind(r) ? 0 : providersOf(r).length > 0 ? 1 : 2)
  return (await search('name', names, { registryId, entityId })).sort((a, b) => rank(a) - rank(b))
}

/** Returns the dependents of an entity, those that are behind first. @param {string} registryId @param {string} entityId */
export async function dependentsOf(registryId, entityId) {
  const all = await search('provider', [`${registryId}/${entityId}`])
  return all.sort((a, b) => Number(isBehind(b)) - Number(isBehind(a)))
}

/** @param {Current} entity @param {string} text */
const link = ({ registryId, entityId }, text) =>
  el('a', { href: href('entity', { registry: registryId, entity: entityId }), title: text }, el('bdi', { dir: 'ltr' }, text))

/** @param {Resolved} r */
const range = (r) => el('span', { class: isBehind(r) && 'bad' }, r.range || '*', isBehind(r) && el('small', { class: 'bad' }, 'behind'))

/** @param {Resolved} r */
const ambiguity = ({ providers }) =>
  providers && el('small', { title: providers.map((p) => p.registryId).join(', ') }, 'provided by several registries')

/** Returns the content of a box in the dependency picture. @param {Resolved} r */
export const requirementBox = (r) => [
  el('div', {}, r.provider ? link(r.provider, r.name) : el('a', { title: r.name }, r.name),
    r.provider && el('small', {}, `${r.provider.version} in ${r.provider.registryId}`), ambiguity(r)),
  range(r)]

/** Returns the content of a box in the dependency picture. @param {Dependent} d */
export const dependentBox = (d) => [el('div', {}, link(d, d.entityId), el('small', {}, `${d.version} in ${d.registryId}`), ambiguity(d)), range(d)]
