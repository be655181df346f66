// The grammar of all search fields. The lists apply it here, and the header lets the cluster apply
// it to all registries; see across_entities.go. An entity must match each term, in any order:
//
//   api             a word in its id, name, description, former id or labels, in any case
//   owner=web team  a whole label, as in "tesd list --label", or else a word outside the labels
//   api@1.7.2       a word, and a whole version
//
// Some of the words may be in the id of the registry instead.

import { searchText } from './entities.js'
import { store } from './store.js'

/**
 * @typedef {Pick<import('./entities.js').Entity, 'id'> & Partial<import('./entities.js').Entity>}
 *   Searched
 */

/** @param {string} text */
const wordsOf = (text) => text.split(/\s+/).filter(Boolean)

/** @param {string} version */
const withoutV = (version) => version.replace(/^v/, '')

/** Splits NAME@VERSION at the last @, because an id can have one too. @param {string} word */
const splitVersion = (word) => /^(.+)@([^@]+)$/.exec(word)?.slice(1) ?? []

/**
 * Returns a sentence that may explain why a search has found nothing, or "".
 * @param {string} text
 */
export const wholeValueHint = (text) => (/\S[=@]/.test(text) ? 'A label or a version must be complete. ' : '')

/**
 * Returns the entity that has or had each word as its id, as far as the store knows yet. An entity
 * itself has only its most recent former id.
 * @param {string} text
 */
export const ownersOfIds = (text) => wordsOf(text).map((word) => store.latestId(splitVersion(word)[0] ?? word))

/**
 * Returns how many words from the start of a list are a label of an entity, or 0.
 * @param {string[]} words @param {Searched} entity
 */
function labelLength(words, { labels = {} }) {
  const [key] = words[0].split('=')
  if (!Object.hasOwn(labels, key)) return 0
  const label = wordsOf(`${key}=${labels[key].trim()}`)
  return label.every((word, i) => word === words[i]) ? label.length : 0
}

/** @param {Searched} entity */
const textWithoutLabels = ({ id, displayName, formerly }) => searchText({ id, displayName, formerly })

/**
 * Returns a test for the entities of the open registry. It takes the version that a list shows.
 * @param {string} text
 * @returns {(entity: Searched, version: string, names?: string) => boolean} names is its searchText
 */
export function matcher(text) {
  const words = wordsOf(text)
  const owners = ownersOfIds(text)
  const terms = words.map((word, i) => {
    const [name, version] = splitVersion(word)
    return {
      isLabel: word.indexOf('=') > 0,
      word: word.toLowerCase(),
      name: name?.toLowerCase(),
      version: version && withoutV(version),
      owner: owners[i],
      namesRegistry: store.registryId.toLowerCase().includes(word.toLowerCase()),
    }
  })
  return (entity, shown, names = searchText(entity)) => {
    let matchesAny = terms.length === 0
    for (let i = 0; i < terms.length;) {
      const { isLabel, word, name, version, owner, namesRegistry } = terms[i]
      const searched = isLabel ? textWithoutLabels(entity) : names
      const has = (/** @type {string} */ part) => searched.includes(part) || entity.description?.toLowerCase().includes(part)
      const isNamed = owner === entity.id || has(name ?? word)
      const matchesWord = version ? (isNamed && version === withoutV(shown)) || has(word) : isNamed
      const labelWords = isLabel ? labelLength(words.slice(i), entity) : 0
      const length = labelWords || (matchesWord ? 1 : 0)
      if (length === 0 && !namesRegistry) return false
      matchesAny ||= length > 0
      i += length || 1
    }
    return matchesAny
  }
}
