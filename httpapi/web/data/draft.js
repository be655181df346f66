// The unsaved changes to one entity, and the conditional writes that save or delete it.

import { api, APIError, fitsInPath } from './api.js'
import { Writer } from './writer.js'

/**
 * What the form edits: an entity with "" for what it lacks. Only a new one has currentVersion. Fields that the form does
 * not know, such as files, pass through.
 * @typedef {Required<Omit<import('./entities.js').Entity, 'currentVersion' | 'formerly'>> & {currentVersion?: string} & Record<string, any>} Fields
 */

/** @type {Fields} */
const blank = {
  id: '', displayName: '', description: '', type: 'component', scheme: '', displayInUi: true,
  parentVersionId: '', updateStrategy: 'linked-to-parent', dependsOn: [], group: '', labels: {},
}

const maxTries = 10 // of one write, while other entities keep changing

/** @param {unknown} a @param {unknown} b */
const same = (a, b) => JSON.stringify(a) === JSON.stringify(b)

/** @param {import('./entities.js').Entity} entity @returns {Fields} */
function fieldsOf(entity) {
  const fields = { ...blank, ...entity, currentVersion: undefined }
  if (!fields.parentVersionId) fields.updateStrategy = blank.updateStrategy // for the parent that it may get
  return fields
}

/** Returns the body of a put. @param {Draft} draft */
const requestOf = ({ fields, changes }) => ({
  ...fields,
  formerly: undefined, // an omitted one stays as it is
  // An empty object removes all labels. It is sent only for that purpose, because an older node rejects the field.
  labels: changes.labels ?? (same(fields.labels, {}) ? undefined : fields.labels),
  displayName: fields.displayName || fields.id,
  scheme: fields.scheme || 'semver', // an omitted scheme would stay as it is
  parentVersionId: fields.parentVersionId || undefined,
  updateStrategy: fields.parentVersionId ? fields.updateStrategy : 'independent',
})

/** Somebody else has changed or deleted the entity. The draft continues from their state, and keeps its own changes. */
export class Conflict extends Error {
  /** @param {string[]} changed the names of the fields that they have changed; none if they have deleted the entity */
  constructor(changed) {
    super(`Someone else ${changed.length > 0 ? 'changed' : 'deleted'} this entity in the meantime.`)
    this.changed = changed
  }
}

/** The id cannot be part of a URL. */
export class BadID extends Error {}

/** A Draft lives in the session storage while it has changes, so it outlasts a reload, such as the one for a new token. */
export class Draft {
  /** The entity as it was last read. */
  base = blank
  /** The revision of the registry at that time, or 0 if the entity does not exist. */
  revision = 0
  /** The cluster that the revision belongs to. */
  clusterId = ''
  /** The fields that the user has set to other values than those of base. @type {Partial<Fields>} */
  changes = {}
  /** The page may show another registry by the time that a write is repeated. */
  #entities = api.path('entities/')
  #storageKey = ''
  #writer = new Writer()

  /** Returns the draft of an entity, or of a new one if id is "". @param {string} id @param {string} parent of a new entity */
  static async open(id, parent) {
    const draft = new Draft()
    draft.#storageKey = `draft ${draft.#entities}${id} ${parent}`
    const stored = sessionStorage.getItem(draft.#storageKey)
    if (stored) Object.assign(draft, JSON.parse(stored))
    else if (id) Object.assign(draft, await draft.#read(id))
    else draft.base = { ...blank, parentVersionId: parent }
    return draft
  }

  get isNew() {
    return this.revision === 0
  }

  /** Says whether a failed write may have been applied; see Writer. */
  get doubt() {
    return this.#writer.doubt
  }

  get hasChanges() {
    return Object.keys(this.changes).length > 0
  }

  /** @returns {Fields} */
  get fields() {
    return { ...this.base, ...this.changes }
  }

  /** @param {Partial<Fields>} fields */
  change(fields) {
    const changes = Object.entries({ ...this.changes, ...fields })
    this.changes = Object.fromEntries(changes.filter(([name, value]) => !same(value, this.base[name])))
    if (this.hasChanges) sessionStorage.setItem(this.#storageKey, JSON.stringify(this))
    else this.discard()
  }

  discard() {
    sessionStorage.removeItem(this.#storageKey)
  }

  async save() {
    const body = requestOf(this)
    if (this.isNew) await this.#send('PUT', body, { 'If-None-Match': '*' })
    else await this.#sendIfUnchanged('PUT', body)
    this.discard()
  }

  async delete() {
    await this.#sendIfUnchanged('DELETE')
    this.discard()
  }

  /** @param {string} id */
  #path(id) {
    if (!fitsInPath(id)) throw new BadID('No part of an id between slashes may be empty, "." or "..".')
    return this.#entities + id.split('/').map(encodeURIComponent).join('/')
  }

  /** @param {string} id */
  async #read(id) {
    const { entity, revision } = await api.json(this.#path(id))
    return { base: fieldsOf(entity), revision, clusterId: api.clusterId }
  }

  /**
   * Sends a write on condition that the entity still equals base. If-Match compares the revision of the whole registry,
   * so the write is repeated if only versions or other entities have changed.
   * @param {string} method @param {object} [body]
   */
  async #sendIfUnchanged(method, body) {
    if (this.clusterId !== api.clusterId) await this.#catchUp() // the draft has outlasted a restore
    for (let tries = 0; tries < maxTries; tries++) {
      try {
        return await this.#send(method, body, api.ifMatch(this.revision))
      } catch (error) {
        if (!(error instanceof APIError && error.settles && error.code === 'REVISION_MISMATCH')) throw error
      }
      await this.#catchUp()
    }
    throw new Error('Not applied, because the registry kept changing. Try again.')
  }

  /** Reads the entity again, and throws a Conflict if it differs from base. */
  async #catchUp() {
    const old = this.base
    const current = await this.#read(old.id).catch((error) => {
      if (error.code !== 'ENTITY_NOT_FOUND' || error.renamedTo) throw error
      return { revision: 0 }
    })
    Object.assign(this, current)
    this.change({}) // drops the changes that base now has, and stores the draft
    const changed = Object.keys({ ...old, ...this.base }).filter((name) => !same(old[name], this.base[name]))
    if (this.isNew || changed.length > 0) throw new Conflict(changed)
  }

  /** @param {string} method @param {object | undefined} body @param {Record<string, string>} condition */
  #send(method, body, condition) {
    return this.#writer.send(method, this.#path(this.fields.id), body, condition)
  }
}
