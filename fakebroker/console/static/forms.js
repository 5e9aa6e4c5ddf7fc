// Forms work without this file. With it they do not load the page again:
//   data-swap="a b"   the elements with these ids are taken from the answer
//   data-instant      the form is sent while it is edited
//   data-stay         the page stays after a change, and its stream shows the effect
import { $, $$, ask, complain, parse, toast } from './dom.js';
import { begin, connect, disconnect } from './live.js';

let typing;

async function swap(form, fields) {
  const url = new URL(form.action), post = form.method === 'post';
  if (!post) url.search = new URLSearchParams([...fields].filter(([, value]) => value));
  const page = parse(await ask(url, post ? { purpose: form, method: 'POST', body: fields } : { purpose: form }));
  for (const id of form.dataset.swap.split(' ')) $('#' + id).replaceWith($('#' + id, page));
  if (post) return;
  history.replaceState(null, '', url);
  $('main').dataset.live = $('main', page).dataset.live;
  begin();
}

async function change(form, fields) {
  const stays = 'stay' in form.dataset;
  if (!stays) disconnect(); // after a deletion the stream would reload a page that no longer exists
  const done = JSON.parse(await ask(form.action, { method: 'POST', body: fields }).catch(error => {
    if (!stays) connect();
    throw error;
  }));
  if (stays) return toast(done.message);
  sessionStorage.toast = done.message;
  location.assign(done.location);
}

addEventListener('submit', async e => {
  const form = e.target, asks = form.dataset.swap, busy = asks ? form : e.submitter ?? $('button', form);
  if (!asks && form.method !== 'post') return;
  e.preventDefault();
  clearTimeout(typing);
  if (!asks && busy.ariaBusy) return; // a double click sends one record
  busy.ariaBusy = 'true';
  try {
    await (asks ? swap : change)(form, new URLSearchParams(new FormData(form, e.submitter)));
    $('[role=alert]', form)?.replaceChildren();
  } catch (error) {
    if (error.name === 'AbortError') return; // the next request is running
    if (error.panel) $$('form').forEach(other => other.toggleAttribute('data-questioned', other === form));
    complain(error, form);
  }
  busy.ariaBusy = null;
});

// hint tells what the field "at" takes, and returns it if the chosen option needs it.
function hint(form) {
  const wanted = $('option[data-at]:checked', form);
  return wanted && Object.assign(form.elements.at, { placeholder: wanted.dataset.at });
}

addEventListener('input', ({ target }) => {
  const { form } = target;
  if (!form) return;
  clearTimeout(typing);
  if (target.matches(':has(> [data-at])')) form.elements.at.value = '';
  if (form.id === 'reset') $('#plan').replaceChildren(); // it was for other values
  const at = hint(form), unfinished = at && !at.value || /[:<>=]\s*$/.test(form.elements.filter?.value ?? '');
  if (!('instant' in form.dataset) || unfinished || target === at) return;
  typing = setTimeout(() => form.requestSubmit(), target.matches('select, [type=checkbox]') ? 0 : 300);
});

$$('form').forEach(hint);
if (sessionStorage.toast) toast(sessionStorage.toast);
delete sessionStorage.toast;
