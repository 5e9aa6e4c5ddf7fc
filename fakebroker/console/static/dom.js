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

// ask returns the text of an answer, or throws the console's reason. It cancels the last request with the same purpose.
export async function ask(url, { purpose, ...options } = {}) {
  const abort = new AbortController();
  if (purpose) cancel(purpose), running.set(purpose, abort);
  const answer = await fetch(url, { ...options, signal: abort.signal, headers: { 'X-Requested-With': 'fetch' } });
  const text = await answer.text();
  if (answer.ok) return text;
  const { error: reason, panel } = text.startsWith('{') ? JSON.parse(text) : { error: text };
  throw Object.assign(new Error(reason.charAt(0).toUpperCase() + reason.slice(1)), { panel });
}

export const cancel = purpose => running.get(purpose)?.abort();

// complain shows an error in its form, if that has a place for it. A question opens in the panel.
export function complain(error, form) {
  if (error.name === 'AbortError') return;
  if (error.panel) {
    $('#panel').replaceWith(parse(error.panel));
    return ($('#panel [data-first]') ?? $('#panel')).focus(); // not the button, which a second Enter would press
  }
  const place = form && $('[role=alert]', form);
  if (place) place.textContent = error.message;
  else toast(error.message, true);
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
