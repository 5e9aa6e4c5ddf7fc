// Small tools. All HTML comes from the server's templates; scripts only put it in place.
export const $ = (selector, root = document) => root.querySelector(selector);
export const $$ = (selector, root = document) => [...root.querySelectorAll(selector)];

export function parse(html) {
  const template = document.createElement('template');
  template.innerHTML = html;
  return template.content;
}

// morph makes a node like another one. It changes only what differs, so focus, selection and scrolling stay.
export function morph(node, like) {
  if (node.isEqualNode(like)) return;
  if (node.nodeName !== like.nodeName) return node.replaceWith(like);
  if (!node.attributes) return void (node.data = like.data);
  for (const { name } of [...node.attributes]) if (!like.hasAttribute(name) && name !== 'aria-busy') node.removeAttribute(name);
  for (const { name, value } of like.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  const have = [...node.childNodes], want = [...like.childNodes];
  want.forEach((child, i) => have[i] ? morph(have[i], child) : node.append(child));
  have.slice(want.length).forEach(child => child.remove());
}

let fading;
export function toast(text, bad) {
  Object.assign($('#toast'), { textContent: text, className: bad ? 'failed' : '' });
  clearTimeout(fading);
  fading = setTimeout(() => $('#toast').textContent = '', bad ? 10000 : 3500);
}

const running = new Map();

const LOST = 'Outcome unknown: the response was lost, and the change may have been made. Check that before you try again.';

// ask returns the text of an answer, or throws the console's reason. It cancels the last request with the same purpose.
export async function ask(url, { purpose, changes, ...options } = {}) {
  const abort = new AbortController(), headers = { 'X-Requested-With': 'fetch' };
  if (purpose) cancel(purpose), running.set(purpose, abort);
  if (changes) headers['X-Change-Id'] = crypto.getRandomValues(new Uint32Array(4)).join('-');
  let answer, text;
  try {
    answer = await fetch(url, { ...options, signal: abort.signal, headers });
    text = await answer.text();
  } catch (error) {
    throw error.name === 'AbortError' ? error : new Error(changes ? LOST : 'The console does not respond.');
  }
  if (answer.ok) return text;
  const isJSON = text.startsWith('{');
  if (changes && !isJSON && [502, 504].includes(answer.status)) throw new Error(LOST); // also from a proxy
  const { error: reason, panel } = isJSON ? JSON.parse(text) : { error: text };
  throw Object.assign(new Error(reason.charAt(0).toUpperCase() + reason.slice(1)), { panel, status: answer.status });
}

/**
 * hasDraft reports whether a typed record is not sent yet. It is in the panel, or behind a question there.
 * @returns {boolean}
 */
export const hasDraft = () => Boolean($('#panel [data-edited]') || $('#panel').draft);

export const cancel = purpose => running.get(purpose)?.abort();

// complain shows an error in its form, if that has a place for it. A question opens in the panel.
export function complain(error, form) {
  if (error.name === 'AbortError') return;
  if (error.panel) {
    const draft = $('#panel:has([data-edited])') ?? $('#panel').draft;
    $('#panel').replaceWith(parse(error.panel));
    $('#panel').draft = draft; // it returns if the question is declined
    return ($('#panel [data-first]') ?? $('#panel')).focus(); // not the button, which a second Enter would press
  }
  const place = form && $('[role=alert]', form);
  if (!place) return toast(error.message, true);
  place.textContent = error.message;
  place.scrollIntoView({ block: 'nearest' });
}

export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch { // browsers offer that only on localhost and with TLS
    addEventListener('copy', e => { e.clipboardData.setData('text/plain', text); e.preventDefault() }, { once: true });
    if (!document.execCommand('copy')) return toast('The browser does not allow copying.', true);
  }
  toast('Copied');
}
