// The list of registries, which stands in for a view that needs one while all are chosen.

import { store } from '../data/store.js'
import { el, entities, href, patch, tag } from '../parts/dom.js'
import { View } from '../parts/view.js'

/** Returns a link to a view of each registry. @param {string} route */
export const registryCards = (route) => el('ul', { class: 'cards registries' }, store.registries.map((r) =>
  el('li', {}, el('a', { class: 'card', href: href(route, { registry: r.registryId }) },
    el('strong', {}, r.registryId), el('small', {}, entities(r.entities), ' ', tag(r.frozen && 'frozen'))))))

/** @extends {View<void>} */
export class Registries extends View {
  render() {
    const known = store.homeId !== ''
    patch(this, el('div', { class: 'title' }, el('h2', {}, 'Choose a registry')),
      el('p', { class: 'lead' }, 'Each registry has its own entities and its own history. The search above covers all of them.'),
      known ? registryCards(this.route) : el('p', { class: 'empty' }, 'Loading…'))
  }
}
customElements.define('tes-registries', Registries)
