// What the menu names: the registry of the view, or all registries. It decides what the tabs show.

import { store } from '../data/store.js'
import { href } from './dom.js'

/** The value of the parameter registry that means all of them. */
export const all = '*'

/** The tabs that are about the whole cluster. */
export const clusterTabs = ['nodes', 'access']

class Choice {
  /** A registry id, all, or "" for the registry that a URL without one means. */
  value = all

  /** The registry id, or all. It is "" until the page knows its registries. */
  get id() {
    return this.value || store.homeId
  }

  /** Returns the URL of a view for the chosen registry. @param {string} view */
  href(view) {
    const onlyOne = store.registries.length === 1 && view !== 'releases' && !clusterTabs.includes(view)
    return href(view, { registry: onlyOne ? store.registries[0].registryId : this.id })
  }
}

export const choice = new Choice()
