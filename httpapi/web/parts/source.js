// Where a version comes from: its repository and commit.

import { api } from '../data/api.js'
import { el, externalLink } from './dom.js'

/** @typedef {{repository?: string, commit: string, entities: string[]}} Owner */

/** Returns the repositories that entities of the selected registry belong to. @returns {Promise<Owner[]>} */
export const readOwners = async () => (await api.get('owners')).owners

/** Returns the repository that an entity of the selected registry belongs to. @param {string} id @returns {Promise<Owner | undefined>} */
export const ownerOf = async (id) => (await readOwners()).find((owner) => owner.entities.includes(id))

/** @param {string} repository */
export const repositoryLink = (repository) => externalLink(repository, repository.replace(/^https?:\/\//, ''))

/** Says how an entity with an owner gets its versions. @param {Owner} owner */
export const ownerText = ({ repository }) =>
  ['Belongs to ', repository ? repositoryLink(repository) : 'a repository', '. To release it, run ', el('code', {}, 'tesd publish'), ' there.']

/** Returns a commit, linked to its page at the forge if the repository has a web address. @param {{commit?: string, repository?: string}} source */
export const commitLink = ({ commit, repository }, length = 8) => commit && el('span', { class: 'commit', title: commit },
  externalLink(repository && `${repository.replace(/(\.git)?\/?$/, '')}/commit/${encodeURIComponent(commit)}`, commit.slice(0, length)))
